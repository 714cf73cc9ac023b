// How full placement may make a disk. Each limit leaves a share of the disk free. By default, that
// headroom stops growing with the disk's size, so a large disk that other files fill stays usable.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

#include "kv/base/headroom.h"
#include "rebalance/placement/placement_records.h"

namespace decree::rebalance {

// In bytes used. A disk of unknown capacity, given as 0, has no limit.
class DiskLimits {
 public:
  DiskLimits(const Settings& settings, std::uint64_t capacity)
      : capacity_(capacity),
        high_percent_(settings.disk_high_percent),
        capped_(!settings.disk_high_percent_is_set) {}

  // Replicas leave a disk that uses more than this. A full disk always does.
  std::uint64_t HighMark() const {
    return std::min(Leaving(100 - high_percent_, capped_), capacity_ - 1);
  }
  // For moves and splits. The gap to the high mark keeps replicas from going back and forth.
  std::uint64_t ForTarget() const {
    return Leaving(std::max(100 - high_percent_, kSnapshotHeadroomPercent) + kGapPercent, capped_);
  }
  // For a missing replica that fits nowhere else. It leaves more than a swap, because it lasts.
  std::uint64_t ForRepair() const { return Leaving(kSnapshotHeadroomPercent + 2, /*capped=*/true); }
  // For the first half of a swap, after which a larger replica leaves.
  std::uint64_t ForSwap() const { return Leaving(kSnapshotHeadroomPercent + 1, capped_); }

 private:
  static constexpr std::uint32_t kGapPercent = 5;

  std::uint64_t Leaving(std::uint32_t percent, bool capped) const {
    if (capacity_ == 0) return UINT64_MAX;
    if (capped) return capacity_ - CappedHeadroom(capacity_, percent);
    return static_cast<std::uint64_t>(static_cast<double>(capacity_) * (100 - percent) / 100);
  }

  std::uint64_t capacity_;
  std::uint32_t high_percent_;
  bool capped_;
};

// "85 %", or "98.39 %" near the top of a large disk, whose limits differ only in the decimals.
std::string DescribeDiskUse(std::uint64_t used, std::uint64_t capacity);

}  // namespace decree::rebalance

// Estimates how fast a move copies. Pure.
//
// Moves share a rate limit and get their bytes in bursts, so the rate of the last second says
// little. This is the mean rate since the first byte, in which older samples fade.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "kv/base/time.h"

namespace decree::rebalance {

class CopyRate {
 public:
  void Observe(std::uint64_t bytes_done, Instant now) {
    if (last_bytes_ == 0 || bytes_done < last_bytes_) {  // the copy has not begun, or begins again
      bytes_ = seconds_ = 0;
      first_bytes_ = bytes_done;
    } else {
      const double elapsed = std::chrono::duration<double>(now - last_at_).count();
      const double kept = kMemorySeconds / (kMemorySeconds + elapsed);
      bytes_ = bytes_ * kept + static_cast<double>(bytes_done - last_bytes_);
      seconds_ = seconds_ * kept + elapsed;
    }
    last_bytes_ = bytes_done;
    last_at_ = now;
  }

  // 0: not known yet.
  double bytes_per_s() const { return seconds_ < kLeastSeconds ? 0 : bytes_ / seconds_; }

  // None until enough was measured. A copy begins with small files, whose rate would predict days.
  std::optional<double> SecondsFor(std::uint64_t bytes) const {
    const bool measured = last_bytes_ - first_bytes_ >= bytes / kMostExtrapolation;
    if (!measured || bytes_per_s() < 1) return std::nullopt;
    return static_cast<double>(bytes) / bytes_per_s();
  }

 private:
  static constexpr std::uint64_t kMostExtrapolation = 50;
  static constexpr double kMemorySeconds = 20;
  static constexpr double kLeastSeconds = 0.2;

  double bytes_ = 0;
  double seconds_ = 0;
  std::uint64_t first_bytes_ = 0;
  std::uint64_t last_bytes_ = 0;
  Instant last_at_;
};

}  // namespace decree::rebalance

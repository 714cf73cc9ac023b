// The space that is kept free on a disk, for logs, compactions and growth.
#pragma once

#include <algorithm>
#include <cstdint>

namespace decree {

// A larger disk keeps no more free than one of this size.
inline constexpr std::uint64_t kMaxHeadroomBasisBytes = std::uint64_t{100} << 30;
// A node refuses a snapshot that would leave less.
inline constexpr std::uint32_t kSnapshotHeadroomPercent = 5;

constexpr std::uint64_t CappedHeadroom(std::uint64_t capacity, std::uint32_t percent) {
  return std::min(capacity, kMaxHeadroomBasisBytes) * percent / 100;
}

}  // namespace decree

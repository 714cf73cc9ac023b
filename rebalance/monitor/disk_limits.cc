#include "rebalance/monitor/disk_limits.h"

#include <cmath>

#include "kv/base/c_locale.h"
#include "kv/base/check.h"

namespace decree::rebalance {

std::string DescribeDiskUse(std::uint64_t used, std::uint64_t capacity) {
  DECREE_CHECK(capacity > 0);
  const double percent = 100 * static_cast<double>(used) / static_cast<double>(capacity);
  const bool precise = capacity > kMaxHeadroomBasisBytes && percent > 97 && percent < 100;
  return (precise ? FormatDecimal(percent, 2) : std::to_string(std::lround(percent))) + " %";
}

}  // namespace decree::rebalance

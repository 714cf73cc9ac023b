// Counts and digests records by their expiry time, in bounded memory. Two sets of records that were
// read at different times can then be compared, leaving out those that have expired meanwhile.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <map>

#include "decree/backup.h"
#include "kv/api/record_sum.h"

namespace decree::bulk {

// An expiry is written as a TTL, so it shifts by the delay of the write and the error of the clock.
inline constexpr std::uint64_t kExpiryToleranceMs = 2000;

inline RecordTotals TotalsOf(const RecordSum& record) { return {1, record.high, record.low}; }

// Expiry times are rounded down, by less than 1/32 of their distance from the origin. So only
// objects with the same origin can be added or compared.
class ExpiryTotals {
 public:
  explicit ExpiryTotals(std::uint64_t origin_ms) : origin_ms_(origin_ms) {}

  void Add(std::uint64_t expires_at_ms, const RecordTotals& records) {  // 0: never
    (expires_at_ms == 0 ? lasting_ : expiring_[RoundDown(expires_at_ms)]).Add(records);
  }
  void Add(const ExpiryTotals& others) {
    lasting_.Add(others.lasting_);
    for (const auto& [time_ms, records] : others.expiring_) expiring_[time_ms].Add(records);
  }

  const RecordTotals& lasting() const { return lasting_; }
  // Each record with a TTL is in one of these two. None in the second has expired by that time.
  RecordTotals ExpiringBy(std::uint64_t time_ms) const { return Sum(time_ms, false); }
  RecordTotals ExpiringAfter(std::uint64_t time_ms) const { return Sum(time_ms, true); }
  bool EqualsAfter(std::uint64_t time_ms, const ExpiryTotals& other) const {
    return lasting_ == other.lasting_ && ExpiringAfter(time_ms) == other.ExpiringAfter(time_ms);
  }

 private:
  std::uint64_t RoundDown(std::uint64_t time_ms) const {
    if (time_ms <= origin_ms_) return 0;
    const std::uint64_t distance = time_ms - origin_ms_;
    return time_ms - distance % std::max<std::uint64_t>(std::bit_floor(distance) / 32, 1);
  }
  RecordTotals Sum(std::uint64_t limit_ms, bool after) const {
    RecordTotals sum;
    for (const auto& [time_ms, records] : expiring_) {
      if ((time_ms > limit_ms) == after) sum.Add(records);
    }
    return sum;
  }

  std::uint64_t origin_ms_;
  RecordTotals lasting_;
  std::map<std::uint64_t, RecordTotals> expiring_;
};

}  // namespace decree::bulk

// Limits how fast a leader proposes, while the target of a move cannot keep up.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "kv/base/bug.h"
#include "kv/base/time.h"

namespace decree::node {

class WriteThrottle {
 public:
  // A limit ends unless it is set again, because the placement leader may be lost.
  static constexpr Duration kLifetime = 3s;

  // 0 removes the limit.
  void SetLimit(std::uint64_t bytes_per_s, Instant now) {
    bytes_per_s_ = DECREE_BUG_WRITE_LIMIT_IGNORED ? 0 : bytes_per_s;
    ends_at_ = now + kLifetime;
  }

  // When the next batch may be proposed. That is never before `now`.
  Instant NextAt(Instant now) const {
    return IsActive(now) ? std::clamp(next_at_, now, ends_at_) : now;
  }
  void OnProposed(std::uint64_t bytes, Instant now) {
    if (!IsActive(now)) return;
    const std::chrono::duration<double> cost(static_cast<double>(bytes) /
                                             static_cast<double>(bytes_per_s_));
    next_at_ = std::max(next_at_, now - kBurst) + std::chrono::duration_cast<Duration>(cost);
  }
  // Whether so many waiting bytes take more than a second. More would only time out.
  bool IsBacklogged(std::uint64_t waiting_bytes, Instant now) const {
    return IsActive(now) && waiting_bytes > bytes_per_s_;
  }

 private:
  static constexpr Duration kBurst = 50ms;  // makes up for late timers

  bool IsActive(Instant now) const { return bytes_per_s_ != 0 && now < ends_at_; }

  std::uint64_t bytes_per_s_ = 0;
  Instant ends_at_;
  Instant next_at_;
};

}  // namespace decree::node

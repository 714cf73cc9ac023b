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
    bytes_per_s_ = DECREE_BUG(WRITE_LIMIT_IGNORED) ? 0 : bytes_per_s;
    ends_at_ = now + kLifetime;
  }

  // When the next batch may be proposed. That is never before `now`.
  Instant NextAt(Instant now) const {
    return IsActive(now) ? std::clamp(next_at_, now, ends_at_) : now;
  }
  void OnProposed(std::uint64_t bytes, Instant now) {
    if (!IsActive(now)) return;
    next_at_ = std::max(next_at_, now - kBurst) + TimeFor(bytes);
  }
  // Whether a write behind so many waiting bytes should be refused.
  bool IsBacklogged(std::uint64_t waiting_bytes, Instant now) const {
    return IsActive(now) && NextAt(now) - now + TimeFor(waiting_bytes) > kMaxWait;
  }

 private:
  static constexpr Duration kBurst = 50ms;  // makes up for late timers
  // Clients resend a write after 600 ms without a response, and duplicates would use up the limit.
  static constexpr Duration kMaxWait = 450ms;

  Duration TimeFor(std::uint64_t bytes) const {
    return std::chrono::duration_cast<Duration>(std::chrono::duration<double>(
        static_cast<double>(bytes) / static_cast<double>(bytes_per_s_)));
  }
  bool IsActive(Instant now) const { return bytes_per_s_ != 0 && now < ends_at_; }

  std::uint64_t bytes_per_s_ = 0;
  Instant ends_at_;
  Instant next_at_;
};

}  // namespace decree::node

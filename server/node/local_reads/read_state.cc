#include "server/node/local_reads/read_state.h"

#include <algorithm>

#include "kv/base/bug.h"
#include "kv/state/kv_rows.h"
#include "kv/state/state_machine.h"

namespace decree::node {

bool ReadState::MayRead(std::string_view key) const {
  const auto conflicts = [key](const auto& writes) { return writes->Contains(key); };
  return std::ranges::none_of(unapplied, conflicts) &&
         (std::ranges::none_of(locked, conflicts) || DECREE_BUG(INLINE_READ_IGNORES_LOCKS));
}

bool ReadState::MayRead(const txn::ScanRange& keys) const {
  const auto conflicts = [&keys](const auto& writes) { return writes->Overlaps(keys); };
  return (std::ranges::none_of(unapplied, conflicts) || DECREE_BUG(SCAN_IGNORES_UNAPPLIED)) &&
         std::ranges::none_of(locked, conflicts);
}

bool ReadState::MayRead(const txn::AccessSet& access) const {
  return std::ranges::all_of(access.keys, [this](const auto& one) { return MayRead(one.key); }) &&
         std::ranges::all_of(access.ranges, [this](const auto& keys) { return MayRead(keys); });
}

// A key is never hidden by this node's clock, because another's may be behind, and the key would
// return. The clock only says when the leader has to record a later time first.
bool ReadState::MayJudgeExpiry(WallMs expires_at_ms, Instant now) const {
  if (expires_at_ms == 0) return true;
  if (lock_delays_expiry) return false;
  if (expires_at_ms <= time.now) return true;
  const auto expires = [=](const auto& slot) { return slot->time_ms() >= expires_at_ms; };
  if (std::ranges::any_of(unapplied, expires) && !DECREE_BUG(READ_IGNORES_UNAPPLIED_TIME))
    return false;
  const WallMs due = std::max(expires_at_ms, time.now + store::kMaxTimeLagMs);
  return clock_base && *clock_base < static_cast<std::int64_t>(due) - now.ns / 1'000'000;
}

bool ReadState::MayJudgeAllExpiries(Instant now) const {
  return first_expiry == store::kNoExpiry ||
         MayJudgeExpiry(std::max(first_expiry, time.now + 1), now);
}

}  // namespace decree::node

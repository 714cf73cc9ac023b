#include "server/node/context/read_state.h"

#include <algorithm>

#include "kv/base/bug.h"
#include "kv/state/kv_rows.h"
#include "kv/state/state_machine.h"

namespace decree::node {
namespace {

bool IsKeySettled(const ReadState& state, std::string_view key) {
  const auto conflicts = [key](const auto& writes) { return writes->Contains(key); };
  return std::ranges::none_of(state.unapplied, conflicts) &&
         (std::ranges::none_of(state.locked, conflicts) || DECREE_BUG(INLINE_READ_IGNORES_LOCKS));
}

bool IsRangeSettled(const ReadState& state, const txn::ScanRange& keys) {
  const auto conflicts = [&keys](const auto& writes) { return writes->Overlaps(keys); };
  return (std::ranges::none_of(state.unapplied, conflicts) || DECREE_BUG(SCAN_IGNORES_UNAPPLIED)) &&
         std::ranges::none_of(state.locked, conflicts);
}

// Whether the state's time tells correctly if a row has expired.
bool MayJudgeExpiry(const ReadState& state, WallMs expires_at_ms, Instant now) {
  if (state.lock_delays_expiry) return false;
  if (expires_at_ms <= state.time.now) return true;
  const auto expires = [=](const auto& slot) { return slot->time_ms() >= expires_at_ms; };
  if (std::ranges::any_of(state.unapplied, expires) && !DECREE_BUG(READ_IGNORES_UNAPPLIED_TIME))
    return false;
  return IsTimeRecent(state.time.now, expires_at_ms, state.clock_base, now);
}

}  // namespace

bool IsTimeRecent(WallMs time_ms, WallMs expires_at_ms, std::optional<std::int64_t> clock_base,
                  Instant now) {
  const WallMs due = std::max(expires_at_ms, time_ms + store::kMaxTimeLagMs);
  return clock_base && *clock_base < static_cast<std::int64_t>(due) - now.ns / 1'000'000;
}

bool ReadState::MayAnswer(const ReadFootprint& read, Instant now) const {
  if (now >= lease_until || (read.last_version && !unapplied.empty())) return false;
  if (read.expires_at_ms != 0 && !MayJudgeExpiry(*this, read.expires_at_ms, now)) return false;
  if (read.any_expiry && first_expiry != store::kNoExpiry &&
      !MayJudgeExpiry(*this, std::max(first_expiry, time.now + 1), now)) {
    return false;
  }
  if (read.key && !IsKeySettled(*this, *read.key)) return false;
  if (read.range != nullptr && !IsRangeSettled(*this, *read.range)) return false;
  if (read.access == nullptr) return true;
  const auto key_settled = [this](const auto& one) { return IsKeySettled(*this, one.key); };
  const auto range_settled = [this](const auto& keys) { return IsRangeSettled(*this, keys); };
  return std::ranges::all_of(read.access->keys, key_settled) &&
         std::ranges::all_of(read.access->ranges, range_settled);
}

}  // namespace decree::node

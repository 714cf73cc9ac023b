#include "kv/state/shard_quotas.h"

#include "kv/state/history.h"
#include "kv/state/sessions.h"
#include "kv/upgrade/shard_rules.h"

namespace decree::store {

ShardQuotas QuotasOf(const SessionLimits& sessions, const HistoryLimits& history,
                     const std::optional<LimitFacts>& facts, Depth depth, WallMs now) {
  const LimitFacts limits = facts.value_or(LimitFacts());
  if (!upgrade::ScalesQuotas(facts.has_value())) depth = sessions.unscaled_depth;
  depth = std::min(std::max(depth, limits.root_depth), sessions.unscaled_depth);
  const std::uint64_t scale = std::uint64_t{1} << (sessions.unscaled_depth - depth);
  const auto quota = [&](std::uint64_t limit, std::uint64_t inherited, WallMs lifetime_ms) {
    const WallMs end_ms = limits.split_ms + lifetime_ms;
    if (inherited == 0 || now >= end_ms) return Quota{scale * limit};
    return Quota{scale * limit, inherited, inherited * (end_ms - now) / lifetime_ms};
  };
  const QuotaUsage& inherited = limits.inherited;
  return {scale,
          quota(sessions.idempotency.bytes, inherited.answer_bytes, sessions.idempotency.kept_ms),
          quota(sessions.sessions, inherited.sessions, sessions.idle_ms),
          quota(sessions.bytes, inherited.session_bytes, sessions.idle_ms),
          quota(history.bytes, inherited.history_bytes, history.keep_ms),
          quota(kMaxWatchedPrefixes, inherited.prefixes, history.keep_ms)};
}

}  // namespace decree::store

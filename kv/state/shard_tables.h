// The parts of a shard's state that are kept for clients and have limits.
#pragma once

#include <optional>

#include "kv/state/history.h"
#include "kv/state/idempotency.h"
#include "kv/state/recent_changes.h"
#include "kv/state/sessions.h"
#include "kv/state/shard_quotas.h"
#include "kv/state/state_machine.h"
#include "kv/upgrade/shard_rules.h"

namespace decree::store {

struct ShardTables {
  const SessionLimits session_limits;
  const HistoryLimits history_limits;
  IdempotencyTable answers{session_limits.idempotency};
  SessionTable sessions{session_limits, answers};
  History history{history_limits};
  ShardQuotas quotas = {};
  RecentChanges changes = {};

  // Call whenever the time, the range or the limits in the facts have changed.
  void UpdateQuotas(const MachineFacts& facts) {
    quotas = QuotasOf(session_limits, history_limits, facts.limits, facts.split.range.depth,
                      facts.time_ms);
    sessions.SetLimits(quotas.sessions.total(), quotas.session_bytes.total());
    answers.SetLimit(quotas.answer_bytes.total(),
                     upgrade::AdmitsDuringPurge(facts.limits.has_value()));
    history.SetLimits(quotas.history_bytes.total(), quotas.prefixes.total());
    changes.SetLimit(quotas.scale * RecentChanges::kBytes);
  }
  QuotaUsage Usage(WallMs now) const {
    return {answers.bytes(), sessions.count(), sessions.bytes(), history.facts().bytes,
            history.prefixes().CountInUse(now)};
  }
};

}  // namespace decree::store

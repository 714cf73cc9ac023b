#include "kv/txn/home.h"

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::txn {

Result<CommandResult> Home::OnDecide(const Decide& decide, const std::vector<BatchOpView>& ops,
                                     const LockTable& locks, const ShardContext& shard,
                                     bool keyed) {
  const Attempt& attempt = decide.attempt;
  if (DECREE_BUG(DECIDE_OVERRULES_ABORT)) OnForget({{attempt.id}}, shard);
  // The first decision stands (T4). After the deadline, no record means abort (T7).
  if (const auto known = decisions_.find(attempt.id); known != decisions_.end()) {
    SOMETIMES(decide_after_abort);
    if (!known->second.committed()) return AttemptAborted();
    return FailedResult(Errc::kOutcomeUnknown, "the attempt was decided twice");
  }
  if (shard.now() > attempt.deadline_ms) return AttemptAborted();
  const Decision abort{attempt.id, attempt.deadline_ms, {}};
  if (!IsEvaluated(decide.others.code)) {
    Record(abort, shard);
    return AttemptAborted();
  }
  if (locks.Blocks(ops, shard.now())) return LockConflict();

  Result<Evaluation> own = Evaluate(ops, decide.positions, shard.keys);
  if (!own) return own.error();
  CommandResult result = decide.others;
  MergeResult(result, own->result, decide.positions);
  LimitValues(result, keyed);
  if (result.code != Errc::kOk) {
    Record(abort, shard);
    return result;
  }
  ExecuteWrites(ops, *own, shard.keys);
  MergeResult(result, {.ops = std::move(own->result.ops)}, decide.positions);
  Decision commit{attempt.id, attempt.deadline_ms, decide.prepares};
  const auto depths = Decode<TrailingVector<Depth>>(decide.others.detail);
  if (depths) commit.depths = *depths;
  DECREE_CHECK(commit.committed() && result.code == Errc::kOk);
  result.detail = Encode(commit);
  Record(std::move(commit), shard);
  return result;
}

CommandResult Home::OnQuery(const Query& query, const ShardContext& shard) {
  if (const auto known = decisions_.find(query.id); known != decisions_.end()) {
    return {.detail = Encode(known->second)};
  }
  SOMETIMES(attempt_aborted_by_query);
  const Decision abort{query.id, query.deadline_ms, {}};
  if (shard.now() <= query.deadline_ms) Record(abort, shard);
  return {.detail = Encode(abort)};
}

CommandResult Home::OnForget(const Forget& forget, const ShardContext& shard) {
  for (const AttemptId& id : forget.ids) {
    const auto known = decisions_.find(id);
    if (known == decisions_.end()) continue;
    const bool overruled = DECREE_BUG(DECIDE_OVERRULES_ABORT) && !known->second.committed();
    if (shard.now() <= known->second.deadline_ms && !overruled) continue;
    decisions_.erase(known);
    shard.records.RemoveDecision(id);
  }
  return {};
}

void Home::Record(Decision decision, const ShardContext& shard) {
  DECREE_CHECK(!decisions_.contains(decision.id));
  shard.records.AddDecision(decision);
  Restore(std::move(decision));
}

}  // namespace decree::txn

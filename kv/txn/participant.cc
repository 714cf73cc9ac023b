#include "kv/txn/participant.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "kv/base/bug.h"
#include "kv/base/mark.h"

namespace decree::txn {
namespace {

// Afterwards every locked row was live when it was locked, and stays so until its release (T9).
void PurgeExpiredKeys(const std::vector<BatchOpView>& ops, std::vector<KeyState>& found,
                      KeyStore& keys) {
  std::set<std::string_view> purged;
  for (std::size_t i = 0; i < ops.size(); ++i) {
    if (found[i].live || !found[i].head.exists) continue;
    if (purged.insert(ops[i].key).second) keys.Delete(ops[i].key, found[i]);
    found[i].head = {};
  }
}

// Without their conditions, which are decided.
std::vector<BatchOp> IntendedOps(const std::vector<BatchOpView>& ops) {
  std::vector<BatchOp> intended;
  intended.reserve(ops.size());
  for (const BatchOpView& op : ops) {
    intended.push_back({op.kind, std::string(op.key), std::string(op.value), {}, op.ttl_ms});
  }
  return intended;
}

CommandResult Commit(Intent intent, const ShardContext& shard) {
  SOMETIMES(intent_committed);
  Evaluation evaluation{{.ops = std::move(intent.answer.ops)}, std::move(intent.found)};
  ExecuteWrites(ViewOf(intent.ops), evaluation, shard.keys);
  if (std::ranges::any_of(intent.ops, Writes, &BatchOp::kind)) {
    shard.records.KeepResult(intent.attempt.id, evaluation.result, intent.keep_ms);
  }
  return std::move(evaluation.result);
}

}  // namespace

Result<CommandResult> Participant::OnPrepare(const Prepare& prepare,
                                             const std::vector<BatchOpView>& ops,
                                             const ShardContext& shard) {
  if (const Intent* own = locks_.Find(prepare.attempt.id)) {
    SOMETIMES(prepare_repeated);
    return own->answer;
  }
  DropExpiredFences(shard);
  if (!fences_.empty() && !DECREE_BUG(FENCE_IGNORED)) {
    return FailedResult(Errc::kBusy, "a backup is pausing batches across shards; retry later");
  }
  if (locks_.bytes() >= shard.limit_scale * kMaxIntentBytes || !shard.records.HasRoomForResults()) {
    return FailedResult(Errc::kBusy, "a shard holds too many transactions; retry later");
  }
  if (locks_.Blocks(ops, shard.now())) return LockConflict();
  Result<Evaluation> evaluation = Evaluate(ops, prepare.positions, shard.keys);
  if (!evaluation) return evaluation.error();
  if (evaluation->result.code != Errc::kOk) return std::move(evaluation->result);
  if (auto withheld = WithholdValues(evaluation->result, prepare.value_limits)) return *withheld;

  PurgeExpiredKeys(ops, evaluation->found, shard.keys);
  evaluation->result.detail = Encode(shard.position);
  Intent intent{prepare.attempt,   shard.position,   shard.now(),
                prepare.keep_ms,   IntendedOps(ops), std::move(evaluation->found),
                evaluation->result};
  shard.records.AddIntent(intent);
  locks_.Add(std::move(intent));
  return std::move(evaluation->result);
}

Result<CommandResult> Participant::OnResolve(const Resolve& resolve, const ShardContext& shard) {
  if (locks_.Find(resolve.id) != nullptr) {
    Intent intent = locks_.Remove(resolve.id);
    shard.records.RemoveIntent(resolve.id);
    // An intent from another position is a late duplicate of a prepare that was resolved before.
    const bool named = resolve.commit == intent.position || DECREE_BUG(LATE_PREPARE_COMMITTED);
    if (resolve.commit && named) return Commit(std::move(intent), shard);
  }
  if (!resolve.commit) return CommandResult{};
  Result<std::optional<CommandResult>> kept = shard.records.FindResult(resolve.id);
  if (!kept) return kept.error();
  return std::move(*kept).value_or(CommandResult{.code = Errc::kNotFound});
}

CommandResult Participant::OnFence(const Fence& fence, std::size_t decisions,
                                   const ShardContext& shard) {
  if (fence.duration_ms > kMaxFenceMs) {
    return FailedResult(Errc::kInvalidArgument, "a fence lasts at most 60 s");
  }
  DropExpiredFences(shard);
  const auto held = std::ranges::find(fences_, fence.id, &FenceRecord::id);
  Slot since = held == fences_.end() ? Slot() : held->since;
  if (held != fences_.end()) fences_.erase(held);
  if (fence.duration_ms != 0) {
    if (fences_.size() >= kMaxFences) {
      return FailedResult(Errc::kBusy, "too many backups are running; retry later");
    }
    if (!since) since = shard.position.slot;
    fences_.push_back({fence.id, since, shard.now() + fence.duration_ms});
  }
  shard.records.SetFences(fences_);
  return {.detail = Encode(FenceState{since, locks_.intents().size(), decisions})};
}

bool Participant::IsFenced(WallMs now) const {
  return std::ranges::any_of(fences_,
                             [now](const FenceRecord& fence) { return fence.until_ms > now; });
}

void Participant::DropExpiredFences(const ShardContext& shard) {
  const auto expired = [&](const FenceRecord& fence) { return fence.until_ms <= shard.now(); };
  if (std::erase_if(fences_, expired) != 0) shard.records.SetFences(fences_);
}

}  // namespace decree::txn

#include "kv/txn/shard_state.h"

#include <algorithm>
#include <variant>

#include "kv/api/limits.h"

namespace decree::txn {
namespace {

bool PositionsFit(const Positions& positions, std::size_t ops, std::size_t batch_ops) {
  const auto inside = [&](std::uint32_t position) { return position < batch_ops; };
  return positions.size() == ops && std::ranges::all_of(positions, inside);
}

bool IsWellFormed(const Step& step, const CommandView& command) {
  const std::size_t ops = command.ops.size();
  if (const auto* decide = std::get_if<Decide>(&step)) {
    const CommandResult& others = decide->others;
    if (others.code != Errc::kOk) return PositionsFit(decide->positions, ops, kMaxBatchOps);
    return !decide->prepares.empty() && others.ops.size() <= kMaxBatchOps &&
           (others.values.empty() || others.values.size() == others.ops.size()) &&
           PositionsFit(decide->positions, ops, others.ops.size());
  }
  const auto* prepare = std::get_if<Prepare>(&step);
  if (prepare == nullptr) return ops == 0;
  return ops > 0 && (prepare->keep_ms <= kMaxTtlMs || prepare->keep_ms == kKeepIfRoomMs) &&
         (prepare->value_limits.empty() || prepare->value_limits.size() == ops) &&
         PositionsFit(prepare->positions, ops, kMaxBatchOps);
}

CommandResult MalformedStep() {
  return FailedResult(Errc::kInvalidArgument, "malformed transaction step");
}

}  // namespace

Result<CommandResult> ShardState::Apply(const CommandView& command, const ShardContext& shard) {
  if (command.kind == CommandKind::kFence) {
    const Result<Fence> fence = Decode<Fence>(command.value);
    return fence ? participant.OnFence(*fence, home.decisions().size(), shard) : MalformedStep();
  }
  const Result<Step> step = Decode<Step>(command.value);
  if (!step || !IsWellFormed(*step, command)) return MalformedStep();
  if (const auto* prepare = std::get_if<Prepare>(&*step)) {
    return participant.OnPrepare(*prepare, command.ops, shard);
  }
  if (const auto* decide = std::get_if<Decide>(&*step)) {
    return home.OnDecide(*decide, command.ops, locks(), shard, command.once.has_value());
  }
  if (const auto* resolve = std::get_if<Resolve>(&*step)) {
    return participant.OnResolve(*resolve, shard);
  }
  if (const auto* query = std::get_if<Query>(&*step)) return home.OnQuery(*query, shard);
  return home.OnForget(std::get<Forget>(*step), shard);
}

}  // namespace decree::txn

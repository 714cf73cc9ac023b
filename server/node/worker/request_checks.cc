#include "server/node/worker/request_checks.h"

#include <algorithm>
#include <string>

#include "kv/api/limits.h"
#include "kv/api/payload.h"

namespace decree::node {
namespace {

Status CheckShard(std::string_view key, ShardId shard, const ShardMap* map) {
  if (map == nullptr || map->shards.empty() || map->Locate(key) == shard) return {};
  return Error(Errc::kInvalidArgument, "a key belongs to shard " + ToString(map->Locate(key)) +
                                           ", not to the requested shard " + ToString(shard));
}

Status CheckHome(const CommandView& batch, ShardId shard, const ShardMap* map) {
  if (map == nullptr) return Error(Errc::kUnavailable, "this node has no shard map yet");
  const auto elsewhere = [&](const BatchOpView& op) { return map->Locate(op.key) != shard; };
  const bool is_home = txn::HomeOf(batch.ops, *map, txn::HomeRule::kHighestShard) == shard ||
                       txn::HomeOf(batch.ops, *map, txn::HomeRule::kCounter) == shard;
  if (is_home && std::ranges::any_of(batch.ops, elsewhere)) return {};
  return Error(Errc::kInvalidArgument,
               "shard " + ToString(shard) + " is not the home of a batch across shards");
}

Status CheckFormatLevel(const CommandView& command, FormatLevel level) {
  if (command.kind == CommandKind::kWatch && !command.value.empty() && level < kFormatLevel3) {
    return Error(Errc::kInvalidArgument, "watched prefixes need format level 3");
  }
  if (level >= kFormatLevel2) return {};
  // Its sender knows that the level has risen, and this node is about to be told.
  if (command.kind == CommandKind::kTransactionStep) {
    return Error(Errc::kUnavailable, "this node has not reached format level 2 yet");
  }
  if (command.kind <= CommandKind::kSkip && !txn::NeedsFormatLevel2(command.ops)) return {};
  return Error(Errc::kImpossible, std::string(txn::kNeedsFormatLevel2));
}

}  // namespace

Status CheckRequest(const ReadRequest& read, ShardId shard, const ShardMap* map) {
  const Status limits = CheckLimits(read);
  return limits ? CheckShard(read.key, shard, map) : limits;
}

Status CheckRequest(const ReadManyRequest& read, ShardId shard, const ShardMap* map) {
  Status status = CheckLimits(read);
  for (const std::string& key : read.keys) {
    if (status) status = CheckShard(key, shard, map);
  }
  return status;
}

Status CheckRequest(const txn::ReadBatch& read, ShardId shard, const ShardMap* map) {
  const auto outside = [](std::uint32_t position) { return position >= kMaxBatchOps; };
  if (read.positions.size() != read.ops.size() || std::ranges::any_of(read.positions, outside) ||
      (!read.value_limits.empty() && read.value_limits.size() != read.ops.size()) ||
      std::ranges::any_of(read.ops, Writes, &BatchOp::kind)) {
    return Error(Errc::kInvalidArgument, "malformed request body");
  }
  Status status = CheckBatchLimits(ViewOf(read.ops));
  for (const BatchOp& op : read.ops) {
    if (status) status = CheckShard(op.key, shard, map);
  }
  return status;
}

Status CheckRequest(const CommandView& command, ShardId shard, const ShardMap* map,
                    FormatLevel level) {
  if (command.kind == CommandKind::kPlacement) return Error(Errc::kInvalidArgument);
  Status status = CheckLimits(command);
  if (status) status = CheckFormatLevel(command, level);
  if (status && command.kind == CommandKind::kCrossShardBatch) {
    return CheckHome(command, shard, map);
  }
  VisitKeys(command, [&](const KeyAccess& access) {
    if (status) status = CheckShard(access.key, shard, map);
  });
  return status;
}

}  // namespace decree::node

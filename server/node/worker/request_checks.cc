#include "server/node/worker/request_checks.h"

#include <algorithm>
#include <string>

#include "kv/api/implicit_session.h"
#include "kv/api/limits.h"
#include "kv/api/payload.h"
#include "kv/api/restore.h"
#include "kv/base/bug.h"
#include "kv/routing/key_scan.h"

namespace decree::node {
namespace {

ShardRange RangeIn(const ShardMap* map, ShardId shard, Depth depth) {
  if (map == nullptr || map->shards.empty()) return {};
  return RangeOf({shard, depth}, static_cast<std::uint32_t>(map->shards.size()));
}

Status CheckShard(std::string_view key, ShardId shard, const ShardMap* map, Depth depth) {
  if (map == nullptr || map->shards.empty()) return {};
  const ShardRange range = RangeIn(map, shard, depth);
  if (range.shard == shard && Owns(range, key)) return {};
  return Error(Errc::kInvalidArgument, "a key belongs to shard " + ToString(map->Locate(key)) +
                                           ", not to the requested shard " + ToString(shard));
}

template <class Op>
Status CheckOpShard(const Op& op, ShardId shard, const ShardMap* map, Depth depth) {
  if (!IsRange(op.kind)) return CheckShard(op.key, shard, map, depth);
  // Replicas differ in the foreign rows that they still hold, so no check may reach those.
  if (map == nullptr || map->shards.empty())
    return Error(Errc::kUnavailable, "this node has no shard map yet");
  const ShardRange range = RangeIn(map, shard, depth);
  if (range.shard == shard && txn::IsWithin(op, range)) return {};
  return Error(Errc::kInvalidArgument, "a range reaches beyond shard " + ToString(shard));
}

// With fewer buckets than a scan gives it, a check could pass over any number of rows.
bool HasForgedSpan(const BatchOpView& op) {
  if (!IsRange(op.kind)) return false;
  const txn::BucketSpan span = txn::RangeCheck::Of(op).span;
  if (NamesOneShard(std::string(op.key))) return !span.Contains(txn::BucketOf(op.key));
  return span.first != 0 || span.last != kMaxShards - 1;
}

Status CheckHome(const CommandView& batch, ShardId shard, const ShardMap* map, Depth depth) {
  if (map == nullptr) return Error(Errc::kUnavailable, "this node has no shard map yet");
  const ShardRange range = RangeIn(map, shard, depth);
  const bool is_home = range.Contains(txn::HomeHashOf(batch.ops, txn::HomeRule::kHighestShard)) ||
                       range.Contains(txn::HomeHashOf(batch.ops, txn::HomeRule::kCounter)) ||
                       (DECREE_BUG(HOME_IS_THE_HIGHEST_ID) && depth != 0);
  if (range.shard == shard && is_home && !txn::AreWithin(batch.ops, range)) return {};
  return Error(Errc::kInvalidArgument,
               "shard " + ToString(shard) + " is not the home of a batch across shards");
}

}  // namespace

Status CheckRequest(const ReadRequest& read, ShardId shard, const ShardMap* map, Depth depth) {
  const Status limits = CheckLimits(read);
  return limits ? CheckShard(read.key, shard, map, depth) : limits;
}

Status CheckRequest(const CacheFill& fill, ShardId shard, const ShardMap* map, Depth depth) {
  const Status limits = CheckKey(fill.key);
  return limits ? CheckShard(fill.key, shard, map, depth) : limits;
}

Status CheckRequest(const ReadManyRequest& read, ShardId shard, const ShardMap* map, Depth depth) {
  Status status = CheckLimits(read);
  for (const std::string& key : read.keys) {
    if (status) status = CheckShard(key, shard, map, depth);
  }
  return status;
}

Status CheckRequest(const txn::ReadBatch& read, ShardId shard, const ShardMap* map, Depth depth) {
  const auto outside = [](std::uint32_t position) { return position >= kMaxBatchOps; };
  if (read.positions.size() != read.ops.size() || std::ranges::any_of(read.positions, outside) ||
      (!read.value_limits.empty() && read.value_limits.size() != read.ops.size()) ||
      std::ranges::any_of(read.ops, Writes, &BatchOp::kind)) {
    return Error(Errc::kInvalidArgument, "malformed request body");
  }
  Status status = CheckBatchLimits(ViewOf(read.ops));
  for (const BatchOp& op : read.ops) {
    if (status) status = CheckOpShard(op, shard, map, depth);
  }
  return status;
}

Status CheckRequest(const CommandView& command, ShardId shard, const ShardMap* map, Depth depth) {
  if (command.kind == CommandKind::kPlacement || command.kind == CommandKind::kSweep ||
      command.kind == CommandKind::kRecount) {
    return Error(Errc::kInvalidArgument);
  }
  Status status = CheckLimits(command);
  if (status && command.kind != CommandKind::kTransactionStep &&
      std::ranges::any_of(command.ops, HasForgedSpan)) {
    return Error(Errc::kImpossible, "the range token was not made by a scan");
  }
  if (status && command.kind == CommandKind::kCrossShardBatch) {
    // Its steps would not carry the mark. The restorer then writes the records one by one.
    if (RestoreAttemptOf(command) != 0) {
      return Error(Errc::kInvalidArgument, "a batch of a restore must stay in one shard");
    }
    return CheckHome(command, shard, map, depth);
  }
  VisitKeys(command, [&](const KeyAccess& access) {
    if (status) status = CheckShard(access.key, shard, map, depth);
  });
  for (const BatchOpView& op : command.ops) {
    if (status && IsRange(op.kind)) status = CheckOpShard(op, shard, map, depth);
  }
  return status;
}

}  // namespace decree::node

// Where an attempt goes: the leader if one is known, else one replica after the other. What is
// known comes from answers; the map is a hint that gets refreshed when an answer shows that it is
// old.
#include <algorithm>
#include <bit>
#include <utility>

#include "kv/api/transaction.h"
#include "kv/base/bug.h"
#include "kv/base/mark.h"
#include "kv/routing/caller_impl.h"

namespace decree {
namespace {

bool IsStaleRead(const CallerOp& op) {
  return !op.IsWrite() && op.operation.consistency == Consistency::kStale;
}

}  // namespace

bool Caller::Impl::Locate(CallerOp& op) {
  Operation& operation = op.operation;
  const OperationKind kind = operation.kind;
  bool has_split = false;
  if (op.opens_session || kind == OperationKind::kMark) {
    // The shard is given, at whatever depth it has.
  } else if (kind == OperationKind::kBatch) {
    LocateBatch(op);
  } else if (kind == OperationKind::kPut || kind == OperationKind::kDelete ||
             kind == OperationKind::kGet || kind == OperationKind::kClaim) {
    operation.shard = ranges->Locate(operation.key);
  } else if (kind == OperationKind::kGetMany) {
    if (ranges->splits() > 0) operation.shard = ranges->Locate(operation.keys.front());
    const auto elsewhere = [&](const auto& key) { return ranges->Locate(key) != operation.shard; };
    has_split = ranges->splits() > 0 && std::ranges::any_of(operation.keys, elsewhere);
  } else if (operation.depth) {
    LearnSplit({operation.shard, *operation.depth}, {});
    has_split = ranges->DepthOf(operation.shard) > *operation.depth;
  }
  op.depth = ranges->DepthOf(operation.shard);
  if (op.opens_session) return true;
  op.located = EntryOf(operation.shard) != nullptr;
  if (op.located && !has_split) return true;
  const std::string name = "shard " + ToString(operation.shard);
  op.located ? Refuse(op, Errc::kStaleMap, name + " has split")
             : Refuse(op, Errc::kNotFound, name + " does not exist");
  return false;
}

void Caller::Impl::LocateBatch(CallerOp& op) {
  if (!op.located && fetcher->format_level() >= kFormatLevel3) {
    op.home_rule = txn::HomeRule::kCounter;
  }
  const std::vector<BatchOp>& ops = op.operation.ops;
  ShardId home = ranges->OwnerOf(txn::HomeHashOf(ops, op.home_rule));
  if (DECREE_BUG_HOME_IS_THE_HIGHEST_ID) {
    for (const BatchOp& each : ops) home = std::max(home, ranges->Locate(each.key));
  }
  op.operation.shard = home;
  const auto elsewhere = [&](const BatchOp& each) { return ranges->Locate(each.key) != home; };
  op.crosses_shards = std::ranges::any_of(ops, elsewhere);
}

// A child starts on its parent's nodes, so no request has to wait for the map.
const ShardEntry* Caller::Impl::EntryOf(ShardId shard) const {
  if (!map) return nullptr;
  while (map->Find(shard) == nullptr && ranges->Contains(shard)) shard = ParentOf(shard);
  return map->Find(shard);
}

void Caller::Impl::LearnSplit(ShardAtDepth shard, Epoch epoch) {
  if (!ranges || ranges->DepthOf(shard.id) >= shard.depth) return;
  ShardRanges more = *ranges;
  if (!more.Learn(shard)) return;
  heard_splits.push_back({shard, epoch});
  ranges = std::make_shared<const ShardRanges>(more);
  // The twin beside the parent's leader campaigns first.
  const ShardId child{shard.id.value % (1U << (shard.depth - 1)) + (1U << (shard.depth - 1))};
  if (!shards[child].leader) shards[child].leader = shards[ParentOf(child)].leader;
}

// A map that knows the epoch has the last word, because unsafe recovery can discard a split.
void Caller::Impl::UpdateRanges() {
  std::erase_if(heard_splits, [this](const HeardSplit& heard) {
    const ShardEntry* entry = map->Find(heard.shard.id);
    return entry != nullptr && entry->epoch >= heard.epoch;
  });
  ShardRanges known = map->ranges();
  for (const HeardSplit& heard : heard_splits) known.Learn(heard.shard);
  if (!ranges || *ranges != known) ranges = std::make_shared<const ShardRanges>(known);
}

// A learner may lag without limit, so a stale read turns to it only after its first attempt.
std::vector<NodeId> Caller::Impl::Candidates(const CallerOp& op) const {
  std::vector<NodeId> nodes;
  const ShardEntry* entry = EntryOf(op.operation.shard);
  if (entry == nullptr) return nodes;
  const auto collect = [&](bool voters) {
    for (const ReplicaPlace& place : entry->replicas) {
      const bool known = std::find(nodes.begin(), nodes.end(), place.node) != nodes.end();
      if (place.voter == voters && !known) nodes.push_back(place.node);
    }
  };
  collect(true);
  if (nodes.empty() || (IsStaleRead(op) && op.target)) collect(false);
  return nodes;
}

NodeId Caller::Impl::ChooseTarget(const CallerOp& op) {
  const auto shard = shards.find(op.operation.shard);
  const bool stale = IsStaleRead(op);
  const NodeId leader = shard == shards.end() ? NodeId{} : shard->second.leader;
  if (leader && !stale) return leader;
  if (op.queued_at) return op.queued_at;
  const std::vector<NodeId> nodes = Candidates(op);
  if (nodes.empty()) return leader;
  const auto last = std::find(nodes.begin(), nodes.end(), op.target);
  if (last != nodes.end()) return last + 1 == nodes.end() ? nodes.front() : last[1];
  return nodes[executor.RandomWord() % nodes.size()];
}

void Caller::Impl::NoteAnswer(const CallerOp& op, NodeId target, const RpcResponse& response) {
  const bool stale = IsStaleRead(op);
  const bool served = response.code == Errc::kOk || response.code == Errc::kNotFound;
  // A node that forwarded the call is no leader: the one that held the shard is.
  if (served && !stale) {
    CallerShard& shard = shards[op.operation.shard];
    shard.leader = response.served_by ? response.served_by : target;
    (op.IsWrite() ? shard.wrote_at : shard.read_at) = executor.Now();
  }
  // The courier's own refusals have no map version.
  if (options.hedge_first_contact && (served || response.map_version != 0)) answered.insert(target);
  if (map && response.map_version > map->version) fetcher->FetchInBackground();
}

// While its node leads and serves the like, that is busy, not gone. Others would only point to it,
// and a second attempt would lengthen the queue in which the first one waits.
Instant Caller::Impl::AwaitsItsTurnUntil(const CallerOp& op) {
  const CallerShard& shard = shards[op.operation.shard];
  const std::optional<Instant> served = op.IsWrite() ? shard.wrote_at : shard.read_at;
  if (op.IsWatch() || shard.leader != op.target || !served) return executor.Now();
  return *served + options.attempt_timeout;
}

void Caller::Impl::ForgetLeader(const CallerOp& op, NodeId node) {
  NodeId& leader = shards[op.operation.shard].leader;
  if (leader == node) leader = NodeId{};
}

void Caller::Impl::NeedMap(CallerOp& op) {
  op.phase = CallerPhase::kNeedsMap;
  op.map_version = map ? map->version : 0;
  SetAlarm(op, kNever);
  fetcher->Fetch(op.deadline, [weak = weak_from_this(), id = op.id](Errc code) {
    if (const auto self = weak.lock()) self->OnFetched(id, code);
  });
}

// The map has come, or it never will: then the deadline ends the operation.
void Caller::Impl::OnFetched(std::uint64_t id, Errc code) {
  CallerOp* op = Find(id);
  if (op == nullptr || op->phase != CallerPhase::kNeedsMap || closed) return;
  if (code == Errc::kWrongCluster || code == Errc::kUnauthorized) {
    return Fail(*op, Error(code, fetcher->last_error()));
  }
  if (code != Errc::kOk || !map) return;
  // No newer map than the one that was refused: what will come is not decided yet.
  if (op->attempt > 0 && map->version <= op->map_version) {
    SOMETIMES(caller_no_newer_map);
    return PauseOrEnd(*op);
  }
  Advance(*op);
}

void Caller::Impl::OnMap(std::shared_ptr<const ShardMap> newer) {
  if (!newer || !std::has_single_bit(newer->shards.size()) || closed) return;
  if (map && newer->version < map->version) SOMETIMES(caller_older_map_ignored);
  if (map && newer->version <= map->version) return;
  if (map && map->cluster && newer->cluster && map->cluster != newer->cluster) return;
  SOMETIMES(caller_map_replaced);
  map = std::move(newer);
  UpdateRanges();
  std::vector<std::uint64_t> waiting;
  for (const auto& [id, op] : ops) {
    if (op.phase == CallerPhase::kNeedsMap) waiting.push_back(id);
  }
  std::sort(waiting.begin(),
            waiting.end());  // in the order they came: the same run, the same trace
  for (const std::uint64_t id : waiting) {
    CallerOp* op = Find(id);
    if (op != nullptr && op->phase == CallerPhase::kNeedsMap) Advance(*op);
  }
}

}  // namespace decree

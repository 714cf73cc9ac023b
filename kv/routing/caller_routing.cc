// Where an attempt goes: the leader if one is known, else one replica after the other. What is
// known comes from answers; the map is a hint that gets refreshed when an answer shows that it is
// old.
#include <algorithm>
#include <utility>

#include "kv/api/transaction.h"
#include "kv/base/mark.h"
#include "kv/routing/caller_impl.h"

namespace decree {

bool Caller::Impl::Locate(CallerOp& op) {
  if (op.opens_session) return true;
  const OperationKind kind = op.operation.kind;
  if (kind == OperationKind::kBatch) {
    if (!op.located && fetcher->format_level() >= kFormatLevel3) {
      op.home_rule = txn::HomeRule::kCounter;
    }
    const ShardId home = op.operation.shard = txn::HomeOf(op.operation.ops, *map, op.home_rule);
    const auto elsewhere = [&](const BatchOp& each) { return map->Locate(each.key) != home; };
    op.crosses_shards = std::ranges::any_of(op.operation.ops, elsewhere);
  } else if (kind == OperationKind::kPut || kind == OperationKind::kDelete ||
             kind == OperationKind::kGet || kind == OperationKind::kClaim) {
    op.operation.shard = map->Locate(op.operation.key);
  }
  op.located = map->Find(op.operation.shard) != nullptr;
  if (op.located) return true;
  Refuse(op, Errc::kNotFound, "shard " + ToString(op.operation.shard) + " does not exist");
  return false;
}

std::vector<NodeId> Caller::Impl::Candidates(const CallerOp& op) const {
  std::vector<NodeId> nodes;
  const ShardEntry* entry = map ? map->Find(op.operation.shard) : nullptr;
  if (entry == nullptr) return nodes;
  const auto collect = [&](bool voters) {
    for (const ReplicaPlace& place : entry->replicas) {
      const bool known = std::find(nodes.begin(), nodes.end(), place.node) != nodes.end();
      if (place.voter == voters && !known) nodes.push_back(place.node);
    }
  };
  collect(true);
  if (nodes.empty()) collect(false);
  return nodes;
}

NodeId Caller::Impl::ChooseTarget(const CallerOp& op) {
  const auto shard = shards.find(op.operation.shard);
  const bool stale = !op.IsWrite() && op.operation.consistency == Consistency::kStale;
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
  const bool stale = !op.IsWrite() && op.operation.consistency == Consistency::kStale;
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
  if (!newer || newer->shards.empty() || closed) return;
  if (map && newer->version < map->version) SOMETIMES(caller_older_map_ignored);
  if (map && newer->version <= map->version) return;
  if (map && map->cluster && newer->cluster && map->cluster != newer->cluster) return;
  SOMETIMES(caller_map_replaced);
  map = std::move(newer);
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

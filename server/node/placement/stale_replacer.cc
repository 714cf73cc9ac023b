#include "server/node/placement/stale_replacer.h"

#include <algorithm>
#include <string>
#include <utility>

#include "kv/base/period.h"

namespace decree::node {
namespace {

constexpr Duration kReplacerIdleTick = 500ms;
constexpr Duration kReplacerBusyTick = 100ms;
constexpr Duration kFirstReplaceRetry = 2s;
constexpr Duration kLongestReplaceRetry = 5min;
constexpr std::uint64_t kDestroyStaleMs = 3000;

}  // namespace

void StaleReplacer::Start() {
  scope_.Cancel();
  Tick();
}

void StaleReplacer::Stop() {
  scope_.Cancel();
  pending_.clear();
  retries_.clear();
}

void StaleReplacer::Tick() {
  Task next = scope_.Guard([this] { Tick(); });  // first, because the work may call Stop
  bool busy = false;
  for (const auto& [node, report] : reports_()) {
    if (port_.state() == nullptr || !leader_.Alive(node)) continue;
    busy |= !report.stale.empty();
    // The placement group sorts last, and everything else depends on it.
    for (auto it = report.stale.rbegin(); it != report.stale.rend(); ++it) Step(node, it->key);
  }
  if (!busy) retries_.clear();
  Executor& executor = port_.executor();
  executor.RunAt(NextPeriod(executor.Now(), busy ? kReplacerBusyTick : kReplacerIdleTick),
                 std::move(next));
}

void StaleReplacer::Step(NodeId node, ReplicaKey key) {
  const rebalance::PlacementState& state = *port_.state();
  const rebalance::ShardRecord* shard = state.Shard(key.shard);
  if (pending_.contains(key.shard) || check_.Differs(key.shard)) return;
  if (shard == nullptr) {
    // The twin of a split that was rolled back, unless a recovered map has forgotten the child.
    const bool is_leftover = state.IsNextChild(key.shard) && !state.recovered() &&
                             !state.IsSplitting(ParentOf(key.shard)) &&
                             key.replica <= state.Shard(ParentOf(key.shard))->last_replica;
    if (is_leftover) Destroy(node, key);
    return;
  }
  const auto& places = shard->entry.replicas;
  const auto place = std::ranges::find_if(places, [&](const ReplicaPlace& member) {
    return member.replica == key.replica && member.node == node;
  });
  if (const rebalance::MoveRecord* move = state.Move(shard->active_move)) {
    if (place != places.end() || move->target.replica == key.replica) CancelBlockedMove(*move);
    return;
  }
  if (place == places.end()) {
    // A higher id means that the placement state is out of date, and the replica may be a member.
    if (key.replica <= shard->last_replica) Destroy(node, key);
    return;
  }
  const bool led = key.shard == kPlacementShard || leader_.LeaderOf(key.shard);
  Retry& retry = retries_[key];
  const Instant now = port_.executor().Now();
  if (!led || now < retry.at || !HasCapacity(place->disk)) return;
  retry.pause = std::clamp(2 * retry.pause, kFirstReplaceRetry, kLongestReplaceRetry);
  retry.at = now + retry.pause;
  Replace(key.shard, *place);
}

bool StaleReplacer::HasCapacity(Incarnation disk) const {
  const rebalance::PlacementState& state = *port_.state();
  std::size_t used = 0;
  for (const auto& [shard, target] : pending_) used += target == disk ? 1 : 0;
  for (const rebalance::MoveRecord* move : state.ActiveMoves()) {
    used += move->target.disk == disk && !move->paused ? 1 : 0;
  }
  return used < state.settings().moves_per_disk;
}

// A move cannot seal beside a stale voter. It would find that out only after copying the shard.
void StaleReplacer::CancelBlockedMove(const rebalance::MoveRecord& move) {
  const bool replaces = port_.IsStale(move.shard, move.source);
  if (replaces || move.cancelled || move.stage >= rebalance::Stage::kSeal) return;
  port_.Propose(rebalance::CancelMove{move.id, "a stale replica must be replaced first"},
                [end = Begin(move.shard, {})](const CommandResult&) { end(); });
}

// The comparison runs even if repair is off: the replica may have voted since it was restored.
void StaleReplacer::Replace(ShardId shard, const ReplicaPlace& place) {
  const rebalance::StartMove move{
      shard,
      port_.state()->Shard(shard)->entry.epoch,
      place.replica,
      place.node,
      place.disk,
      rebalance::MoveCause::kRepair,
      "node " + ToString(place.node) + " was restored from an old snapshot"};
  const auto end = Begin(shard, place.disk);
  auto then = [this, move, place, end](bool equal) {
    const rebalance::PlacementState* state = port_.state();
    const bool wanted = state != nullptr && state->settings().repair && !state->moves_paused() &&
                        port_.IsStale(move.shard, place);
    if (!equal || !wanted) return end();
    port_.Propose(move, [end](const CommandResult&) { end(); });
  };
  check_.Compare(shard, scope_.Guard(std::move(then)));
}

// As MapReconciler::RemoveOrphans, which sees only open replicas. A recovered placement group may
// not know the shard's real members, so it keeps the data as evidence.
void StaleReplacer::Destroy(NodeId node, ReplicaKey key) {
  const DestroyReplica destroy{key, MoveId{}, port_.state()->recovered()};
  port_.CallNode(node, MakeCall<Method::kDestroyReplica>(key.shard, kDestroyStaleMs, destroy),
                 [end = Begin(key.shard, {})](const RpcResponse&) { end(); });
}

// Marks the shard as busy until the returned function is called.
std::function<void()> StaleReplacer::Begin(ShardId shard, Incarnation disk) {
  pending_[shard] = disk;
  return scope_.Guard([this, shard] { pending_.erase(shard); });
}

void StaleReplacer::AddFindings(ReplicaFindings& findings) const {
  for (const auto& [node, report] : reports_()) {
    if (!leader_.Alive(node)) continue;
    if (!report.warning.empty())
      findings.alarms.push_back({"node_restored", node, {}, report.warning});
    if (report.stale.empty()) continue;
    findings.stale_replicas += report.stale.size();
    findings.alarms.push_back({"node_restored", node, report.stale.front().key.shard,
                               "node " + ToString(node) + " was restored from an old snapshot; " +
                                   std::to_string(report.stale.size()) +
                                   " of its replicas do not vote until they are replaced"});
  }
}

}  // namespace decree::node

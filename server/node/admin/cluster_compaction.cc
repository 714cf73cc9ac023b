#include "server/node/admin/cluster_compaction.h"

#include <algorithm>
#include <utility>

#include "kv/base/check.h"
#include "server/node/common/node_rpc.h"

namespace decree::node {
namespace {

// A disk runs one compaction at a time. A few more keep it busy between two polls.
constexpr std::size_t kCompactionsPerNode = 4;
// Followers learn of a delete and apply it some tens of milliseconds after it was acknowledged.
constexpr Duration kFollowerApplyDelay = 100ms;
constexpr Duration kMinCompactPollPause = 10ms;
constexpr Duration kMaxCompactPollPause = 500ms;
constexpr std::uint64_t kCompactCallTimeoutMs = 1000;
constexpr Duration kCompactResponseTimeout = 10s;

}  // namespace

ClusterCompaction::ClusterCompaction(PlacementPort& port, std::uint64_t id, IsLeader is_leader,
                                     WhyUnavailable why_unavailable)
    : port_(port),
      id_(id),
      is_leader_(std::move(is_leader)),
      why_unavailable_(std::move(why_unavailable)) {}

void ClusterCompaction::Include(ShardId shard) {
  DECREE_CHECK(!abandoned_ && is_leader_());
  for (const ReplicaPlace& place : port_.state()->Shard(shard)->entry.replicas) {
    if (!shards_[shard].insert(place.replica).second) continue;
    NodeQueue& queue = queues_[place.node];
    queue.waiting.push_back(replicas_.size());
    replicas_.push_back({shard, place});
    ++pending_;
    StartWaiting(queue, kFollowerApplyDelay);
  }
}

void ClusterCompaction::StartWaiting(NodeQueue& queue, Duration pause) {
  if (queue.waiting.empty() || queue.active == kCompactionsPerNode) return;
  ++queue.active;
  Schedule({queue.waiting.front(), pause, port_.executor().Now()});
  queue.waiting.pop_front();
}

void ClusterCompaction::Schedule(Poll poll) {
  Executor& executor = port_.executor();
  executor.RunAt(executor.Now() + poll.pause,
                 [self = shared_from_this(), poll] { self->Send(poll); });
}

void ClusterCompaction::Send(Poll poll) {
  abandoned_ = abandoned_ || !is_leader_();
  if (abandoned_) return;
  const ReplicaCompaction& replica = replicas_[poll.index];
  const auto& current = port_.state()->Shard(replica.shard)->entry.replicas;
  if (!std::ranges::contains(current, replica.place.replica, &ReplicaPlace::replica)) {
    Include(replica.shard);
    return Finish(poll.index, ReplicaCompaction::State::kMoved, {});
  }
  if (std::string why = why_unavailable_(replica.place); !why.empty()) {
    return Finish(poll.index, ReplicaCompaction::State::kSkipped, std::move(why));
  }
  const CompactRequest body{{replica.shard, replica.place.replica}, id_};
  port_.CallNode(replica.place.node,
                 MakeCall<Method::kCompact>(replica.shard, kCompactCallTimeoutMs, body),
                 [self = shared_from_this(), poll](const RpcResponse& response) {
                   self->OnResponse(poll, response);
                 });
}

// kStaleMap is retried for a while, because the replica may be moving or reopening.
void ClusterCompaction::OnResponse(Poll poll, const RpcResponse& response) {
  using enum ReplicaCompaction::State;
  ReplicaCompaction& replica = replicas_[poll.index];
  const std::string node = "node " + ToString(replica.place.node);
  const Instant now = port_.executor().Now();
  if (response.code == Errc::kOk) {
    const auto progress = DecodeResponse<Method::kCompact>(response);
    if (!progress) return Finish(poll.index, kFailed, node + " sent a malformed response");
    if (!progress->error.empty()) return Finish(poll.index, kFailed, progress->error);
    if (progress->finished) {
      replica.bytes_before = progress->bytes_before;
      replica.bytes_after = progress->bytes_after;
      return Finish(poll.index, kDone, {});
    }
    poll.last_response = now;
  } else if (now - poll.last_response > kCompactResponseTimeout) {
    const bool absent = response.code == Errc::kStaleMap;
    return Finish(poll.index, kSkipped,
                  node + (absent ? " has not opened the replica: " + response.detail
                                 : std::string(" is not responding")));
  }
  poll.pause = std::clamp(poll.pause * 3 / 2, kMinCompactPollPause, kMaxCompactPollPause);
  Schedule(poll);
}

void ClusterCompaction::Finish(std::size_t index, ReplicaCompaction::State state,
                               std::string problem) {
  ReplicaCompaction& replica = replicas_[index];
  NodeQueue& queue = queues_.at(replica.place.node);
  DECREE_CHECK(replica.state == ReplicaCompaction::State::kPending && queue.active > 0);
  replica.state = state;
  replica.problem = std::move(problem);
  --pending_;
  --queue.active;
  StartWaiting(queue, Duration::zero());
}

}  // namespace decree::node

#include "rebalance/planner/leader_preference.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "kv/base/check.h"
#include "rebalance/monitor/health_tracker.h"

namespace decree::rebalance {
namespace {

// Differences below this are not worth a transfer, and a busy machine causes them by itself.
constexpr Duration kRoundTripNoise = 10ms;

const NodeHealth* HealthIfImpaired(const PlanModel& model, NodeId node) {
  const auto found = model.view().health.find(node);
  return found == model.view().health.end() ? nullptr : &found->second;
}

bool IsWorkingVoter(const PlanModel& model, const ReplicaModel& replica) {
  const NodeHealth* health = HealthIfImpaired(model, replica.node().id);
  return replica.voter() && replica.live() && (health == nullptr || !health->unhealthy());
}

// A link to a node that is unreachable anyway says nothing about its other end.
bool IsHarderToReach(const PlanModel& model, const ShardModel& shard, NodeId node) {
  const ClusterView& view = model.view();
  // The placement leader's calls are relayed, and a successor would have to find the cuts again.
  if (!shard.numbered() && !view.unreachable.contains(node)) return false;
  const auto cuts_at = [&view](NodeId end) {
    const auto counts = [&](const auto& link) {
      return (link.first == end && !view.unreachable.contains(link.second)) ||
             (link.second == end && !view.unreachable.contains(link.first));
    };
    return std::ranges::count_if(view.cut_links, counts) +
           std::ranges::count_if(view.slow_links, counts);
  };
  const auto own = cuts_at(node);
  return own > 0 && std::ranges::any_of(shard.replicas, [&](const ReplicaModel& replica) {
           return IsWorkingVoter(model, replica) && model.CouldLead(shard, replica) &&
                  cuts_at(replica.node().id) < own;
         });
}

// Other voters are measured against such ones.
bool IsHealthyVoter(const PlanModel& model, const ShardModel& shard, const ReplicaModel& replica) {
  return IsWorkingVoter(model, replica) && !IsHarderToReach(model, shard, replica.node().id);
}

bool InLeaderZone(const PlanModel& model, NodeId node) {
  const NodeRecord* record = model.view().state->Node(node);
  return record != nullptr && std::ranges::count(model.settings().leader_zones, record->zone) > 0;
}

// Both ends measure. Queueing only adds, so the lower figure is nearer to the truth.
std::optional<Duration> RoundTrip(const ClusterView& view, NodeId a, NodeId b) {
  std::optional<Duration> least;
  for (const auto& link : {std::pair(a, b), std::pair(b, a)}) {
    const auto found = view.round_trips.find(link);
    if (found == view.round_trips.end()) continue;
    least = std::min(least.value_or(found->second), found->second);
  }
  return least;
}

// Voters that are down count as well: a restart must not make a distant node look as good as any.
std::optional<Duration> QuorumRoundTrip(const ClusterView& view, const ShardModel& shard,
                                        NodeId node) {
  std::size_t voters = 0;
  std::vector<Duration> trips;
  for (const ReplicaModel& replica : shard.replicas) {
    voters += replica.voter() ? 1 : 0;
    if (!replica.voter() || replica.node().id == node) continue;
    if (const auto trip = RoundTrip(view, node, replica.node().id)) trips.push_back(*trip);
  }
  const std::size_t needed = voters / 2;
  if (needed == 0 || trips.size() < needed) return std::nullopt;
  std::ranges::sort(trips);
  return trips[needed - 1];
}

LeaderRating RateByDistance(const PlanModel& model, const ShardModel& shard, NodeId node) {
  const std::optional<Duration> own = QuorumRoundTrip(model.view(), shard, node);
  if (!own || *own <= kRoundTripNoise) return {};
  Duration best = *own;
  for (const ReplicaModel& replica : shard.replicas) {
    if (!IsHealthyVoter(model, shard, replica)) continue;
    best = std::min(best, QuorumRoundTrip(model.view(), shard, replica.node().id).value_or(best));
  }
  LeaderRating rating{.round_trip = *own, .best_round_trip = best};
  if (*own > best * 3 / 2 + kRoundTripNoise) rating.fit = LeaderFit::kTolerated;
  if (*own > 2 * (best + kRoundTripNoise)) rating.fit = LeaderFit::kAvoided;
  return rating;
}

}  // namespace

LeaderRating RateLeader(const PlanModel& model, const ShardModel& shard, NodeId node) {
  if (const NodeHealth* health = HealthIfImpaired(model, node)) {
    return {.fit = health->unhealthy() ? LeaderFit::kAvoided : LeaderFit::kTolerated,
            .health = health};
  }
  if (IsHarderToReach(model, shard, node)) return {.fit = LeaderFit::kAvoided, .by_links = true};
  if (model.settings().leader_zones.empty()) return RateByDistance(model, shard, node);
  if (InLeaderZone(model, node)) return {.by_zone = true};
  const bool possible = std::ranges::any_of(shard.replicas, [&](const ReplicaModel& replica) {
    return IsHealthyVoter(model, shard, replica) && InLeaderZone(model, replica.node().id);
  });
  if (!possible) return RateByDistance(model, shard, node);
  return {.fit = LeaderFit::kAvoided, .by_zone = true};
}

std::string WhyAvoided(NodeId node, const LeaderRating& rating) {
  DECREE_CHECK(rating.fit == LeaderFit::kAvoided);
  if (rating.health != nullptr) return Describe(node, *rating.health);
  const std::string name = "node " + ToString(node);
  if (rating.by_links) return name + " has bad links to other nodes";
  if (rating.by_zone) return name + " is not in leader_zones";
  return name + " is " + std::to_string(rating.round_trip / 1ms) +
         " ms from a quorum, another voter " + std::to_string(rating.best_round_trip / 1ms) + " ms";
}

}  // namespace decree::rebalance

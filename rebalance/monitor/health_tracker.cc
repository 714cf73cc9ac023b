#include "rebalance/monitor/health_tracker.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "kv/base/check.h"
#include "kv/base/histogram.h"
#include "kv/base/mark.h"

namespace decree::rebalance {
namespace {

using HealthState = NodeHealth::State;

// Both must hold. A busy machine causes smaller differences by itself.
constexpr int kSlowFactor = 5;
constexpr Duration kSlowMargin = 20ms;
constexpr Duration kSlowFor = 5s;
constexpr Duration kSilencesWithin = 2min;

double ServedOpsPerSecond(const NodeReport& report) {
  double ops = 0;
  for (const ReplicaReport& replica : report.replicas) ops += replica.ops_per_s;
  return ops;
}

// A node that serves much more than its peers has a slow event loop for that reason, and the next
// leader of its shards would too.
bool ServesMoreThanPeers(const HealthTracker::Reports& reports, NodeId node) {
  constexpr double kLightLoad = 100;
  const double own = ServedOpsPerSecond(reports.at(node).report);
  const auto comparable = std::ranges::count_if(reports, [&](const auto& peer) {
    return peer.first != node && own <= 2 * ServedOpsPerSecond(peer.second.report) + kLightLoad;
  });
  return 2 * comparable < std::ssize(reports) - 1;
}

}  // namespace

std::string_view NameOf(NodeHealth::State state) {
  constexpr std::array kNames = {"healthy", "healthy", "slow", "unsteady"};
  return kNames.at(static_cast<std::size_t>(state));
}

std::string Describe(NodeId node, const NodeHealth& health) {
  DECREE_CHECK(health.unhealthy());
  const std::string name = "node " + ToString(node);
  if (health.state == HealthState::kUnsteady) {
    return name + " is unsteady: it went silent " + std::to_string(health.silences) + " times";
  }
  constexpr std::array kKinds = {"a sync took ", "a disk read took ", "its event loop lagged by "};
  return name + " is slow: " + kKinds.at(static_cast<std::size_t>(health.kind)) +
         FormatDuration(health.own.count()) + ", against " + FormatDuration(health.peers.count()) +
         " on its peers";
}

// Compares each node with the median of the others, so at most half of the nodes are slow in one
// way.
std::map<NodeId, NodeHealth> HealthTracker::FindSlowNodes(const Reports& reports) const {
  constexpr std::uint64_t kMaxLatencyUs = 3'600'000'000;  // keeps products from overflowing
  std::map<LatencyKind, std::vector<std::pair<Duration, NodeId>>> measured;
  for (const auto& [id, received] : reports) {
    if (IsSilent(nodes_.at(id))) continue;
    for (const auto& [kind, us] : received.report.vitals.latencies_us) {
      measured[kind].emplace_back(std::chrono::microseconds(std::min(us, kMaxLatencyUs)), id);
    }
  }
  std::map<NodeId, NodeHealth> slow;
  for (auto& [kind, latencies] : measured) {
    std::ranges::sort(latencies);
    const Duration peers = latencies[(latencies.size() - 1) / 2].first;
    for (const auto& [own, id] : latencies) {
      if (own < kSlowFactor * peers || own < peers + kSlowMargin) continue;
      if (kind == LatencyKind::kEventLoop && ServesMoreThanPeers(reports, id)) continue;
      slow.try_emplace(id, NodeHealth{.kind = kind, .own = own, .peers = peers});
    }
  }
  return slow;
}

// Returns whether the present silence is a repeated one. One restart is no fault.
bool HealthTracker::CountSilence(Node& node, Instant now) {
  if (!std::exchange(node.silence_counted, true)) {
    const bool recent = now - std::exchange(node.silence_began, now) < kSilencesWithin;
    if (!recent && !node.probation.Remembered(now)) node.health.silences = 0;
    ++node.health.silences;
  }
  return node.health.silences > 1;
}

bool HealthTracker::Tick(const PlacementState& state, const Reports& reports, Instant now,
                         WallMs time_ms) {
  DECREE_CHECK(now >= ticked_at_);
  // After a pause of this node, every other one would seem to have been silent.
  const Duration elapsed = std::min(now - std::exchange(ticked_at_, now), report_every_);
  int reporting_minus_silent = 0;
  for (const auto& [id, record] : state.nodes()) {
    Node& node = nodes_[id];
    node.missed += elapsed;
    if (record.state == NodeState::kUp) reporting_minus_silent += IsSilent(node) ? -1 : 1;
  }
  const std::map<NodeId, NodeHealth> slow = FindSlowNodes(reports);
  bool changed = false;
  for (const auto& [id, record] : state.nodes()) {
    Node& node = nodes_[id];
    NodeHealth& health = node.health;
    const HealthState before = health.state;
    const auto measured = slow.find(id);
    node.slow_since = measured == slow.end() ? kNever : std::min(node.slow_since, now);
    const bool is_slow = node.slow_since != kNever && now - node.slow_since >= kSlowFor;
    node.silence_counted = node.silence_counted && IsSilent(node);
    const bool expected = record.state == NodeState::kUp && !record.maintained(time_ms);
    const bool flaps =
        IsSilent(node) && expected && reporting_minus_silent > 0 && CountSilence(node, now);
    if (is_slow) {
      const NodeHealth& found = measured->second;
      health = {HealthState::kSlow, {}, found.kind, found.own, found.peers, health.silences};
    } else if (flaps) {
      SOMETIMES(node_found_unsteady);
      health.state = HealthState::kUnsteady;
    } else if (!node.probation.Active(now)) {
      health.state = measured == slow.end() ? HealthState::kHealthy : HealthState::kDoubtful;
    }
    if (is_slow || flaps) node.probation.OnFault(now);
    health.probation = is_slow || flaps ? Duration() : node.probation.Left(now);
    changed = changed || health.state != before;
  }
  return changed;
}

bool HealthTracker::HasSlowDisk(NodeId node) const {
  const auto found = nodes_.find(node);
  return found != nodes_.end() && found->second.health.state == NodeHealth::State::kSlow &&
         found->second.health.kind != LatencyKind::kEventLoop;
}

void HealthTracker::AddTo(ClusterView& view) const {
  for (const auto& [id, node] : nodes_) {
    if (node.health.state != HealthState::kHealthy) view.health[id] = node.health;
  }
}

}  // namespace decree::rebalance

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
// Stalls and late answers have already lasted when they are reported. This only lets the other
// nodes say that they see the same.
constexpr Duration kReportedFaultFor = 1500ms;
constexpr Duration kLongLinkFor = 4s;
constexpr std::uint32_t kSaturatedPercent = 70;
constexpr Duration kSaturationExplainsFor = 15s;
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

// A read's latency includes the device's queue. On a disk that is much busier than those of most
// peers, only the time between two reads is certain to be its own.
Duration WithoutQueueing(const HealthTracker::Reports& reports, NodeId node, Duration latency) {
  const std::uint64_t own = reports.at(node).report.health.disk_reads_per_s;
  const auto comparable = std::ranges::count_if(reports, [&](const auto& peer) {
    return peer.first != node && own / 2 <= peer.second.report.health.disk_reads_per_s;
  });
  if (2 * comparable >= std::ssize(reports) - 1) return latency;
  return std::min(latency, Duration(static_cast<std::int64_t>(std::nano::den / own)));
}

// Neither distance nor load makes a link much slower than the way through a third node.
bool IsSlowerThanDetour(const HealthTracker::Reports& reports, const NodeReport& from,
                        const PeerRoundTrip& link) {
  constexpr std::uint64_t kMarginUs = 10'000;
  if (link.round_trip_us <= kMarginUs || std::ranges::count(from.health.unreachable, link.peer) > 0)
    return false;
  const auto nearest = std::ranges::min(from.latencies.peers, {}, &PeerRoundTrip::round_trip_us);
  const auto third = reports.find(nearest.peer);
  if (third == reports.end()) return false;
  const std::vector<PeerRoundTrip>& onwards = third->second.report.latencies.peers;
  const auto second = std::ranges::find(onwards, link.peer, &PeerRoundTrip::peer);
  return second != onwards.end() &&
         link.round_trip_us > 2 * (nearest.round_trip_us + second->round_trip_us) + kMarginUs;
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
  if (health.cause == NodeHealth::Cause::kStall)
    return name + " is slow: one of its disks has hung";
  if (health.cause == NodeHealth::Cause::kLateAnswers) {
    return name + " is slow: its answers are often delayed, by lost packets or by pauses";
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
      const Duration least = kind == LatencyKind::kRead ? WithoutQueueing(reports, id, own) : own;
      if (least < kSlowFactor * peers || least < peers + kSlowMargin) continue;
      if (kind == LatencyKind::kEventLoop && ServesMoreThanPeers(reports, id)) continue;
      slow.try_emplace(id, NodeHealth{.kind = kind, .own = own, .peers = peers});
    }
  }
  return slow;
}

void HealthTracker::OnReport(const NodeReport& report, Instant now) {
  Node& node = nodes_[report.node.id];
  node.missed = {};
  node.stopped = report.health.stopping;
  const auto saturated = [](std::uint32_t percent) { return percent >= kSaturatedPercent; };
  if (std::ranges::any_of(report.vitals.busy_percents, saturated))
    node.saturated_until = now + kSaturationExplainsFor;
}

// From a node to the peer that answers it late. Load would only follow the leaders to another node.
std::set<HealthTracker::Link> HealthTracker::FindComplaints(const Reports& reports,
                                                            Instant now) const {
  std::set<Link> complaints;
  for (const auto& [id, received] : reports) {
    if (IsSilent(nodes_.at(id))) continue;
    for (const NodeId peer : received.report.health.late) {
      if (reports.contains(peer) && now >= nodes_.at(peer).saturated_until)
        complaints.emplace(id, peer);
    }
  }
  return complaints;
}

// The nodes notice a new delay at different times, so a difference counts only if it lasts.
std::set<HealthTracker::Link> HealthTracker::FindLongLinks(const Reports& reports, Instant now) {
  std::map<Link, Instant> since;
  std::set<Link> lasting;
  for (const auto& [id, received] : reports) {
    for (const PeerRoundTrip& trip : received.report.latencies.peers) {
      if (!IsSlowerThanDetour(reports, received.report, trip) || !reports.contains(trip.peer) ||
          IsSilent(nodes_.at(id)))
        continue;
      const Link link{id, trip.peer};
      since[link] = long_since_.try_emplace(link, now).first->second;
      if (now - since[link] >= kLongLinkFor) lasting.insert(link);
    }
  }
  long_since_ = std::move(since);
  return lasting;
}

std::map<NodeId, NodeHealth> HealthTracker::FindSuspects(const Reports& reports,
                                                         const std::set<Link>& complaints) const {
  std::map<NodeId, NodeHealth> suspects = FindSlowNodes(reports);
  const auto peers = static_cast<std::ptrdiff_t>(CountReporting(reports)) - 1;
  for (const auto& [id, received] : reports) {
    if (IsSilent(nodes_.at(id))) continue;
    const auto accusers = std::ranges::count(complaints, id, &Link::second);
    if (!received.report.health.stalled_disks.empty()) {
      suspects[id] = {.cause = NodeHealth::Cause::kStall};
    } else if (accusers >= 2 && 2 * accusers >= peers) {
      suspects.try_emplace(id, NodeHealth{.cause = NodeHealth::Cause::kLateAnswers});
    }
  }
  return suspects;
}

std::size_t HealthTracker::CountReporting(const Reports& reports) const {
  return static_cast<std::size_t>(std::ranges::count_if(
      reports, [this](const auto& report) { return !IsSilent(nodes_.at(report.first)); }));
}

// Keeps the slow nodes a minority. One that is only on probation makes room for a new suspect.
bool HealthTracker::MayBecomeSlow(std::size_t members, std::size_t suspects) {
  const std::size_t most = members == 2 ? 1 : (members - 1) / 2;
  if (suspects > most) return false;
  const auto is_slow = [](const auto& node) {
    return node.second.health.state == HealthState::kSlow;
  };
  if (std::cmp_less(std::ranges::count_if(nodes_, is_slow), most)) return true;
  const auto recovered = std::ranges::find_if(
      nodes_, [&](const auto& node) { return is_slow(node) && node.second.slow_since == kNever; });
  if (recovered == nodes_.end()) return false;
  recovered->second.probation = {};
  recovered->second.health.state = HealthState::kHealthy;
  return true;
}

// Both ends must complain. A node that is slow itself sees no difference between its peers.
bool HealthTracker::JudgeLinks(const std::set<Link>& complaints, Instant now) {
  for (const auto& [from, to] : complaints) {
    if (from < to && complaints.contains({to, from})) links_[{from, to}].OnFault(now);
  }
  std::erase_if(links_, [&](const auto& link) {
    return !link.second.Remembered(now) || IsUnhealthy(link.first.first) ||
           IsUnhealthy(link.first.second);
  });
  std::set<Link> slow;
  for (const auto& [link, probation] : links_) {
    if (probation.Active(now)) slow.insert(link);
  }
  return std::exchange(slow_links_, slow) != slow;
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
  std::set<Link> complaints = FindComplaints(reports, now);
  const std::map<NodeId, NodeHealth> slow = FindSuspects(reports, complaints);
  bool changed = false;
  for (const auto& [id, record] : state.nodes()) {
    Node& node = nodes_[id];
    NodeHealth& health = node.health;
    const HealthState before = health.state;
    const auto measured = slow.find(id);
    node.slow_since = measured == slow.end() ? kNever : std::min(node.slow_since, now);
    const bool lasts =
        measured != slow.end() &&
        now - node.slow_since >=
            (measured->second.cause == NodeHealth::Cause::kLatency ? kSlowFor : kReportedFaultFor);
    const bool is_slow = lasts && (before == HealthState::kSlow ||
                                   MayBecomeSlow(CountReporting(reports), slow.size()));
    node.silence_counted = node.silence_counted && IsSilent(node);
    const bool expected =
        record.state == NodeState::kUp && !record.maintained(time_ms) && !node.stopped;
    const bool flaps =
        IsSilent(node) && expected && reporting_minus_silent > 0 && CountSilence(node, now);
    if (is_slow) {
      const NodeHealth& found = measured->second;
      health = {HealthState::kSlow, {},         found.kind, found.own, found.peers,
                health.silences,    found.cause};
    } else if (flaps) {
      SOMETIMES(node_found_unsteady);
      health.state = HealthState::kUnsteady;
    } else if (!node.probation.Active(now)) {
      health.state = measured == slow.end() ? HealthState::kHealthy : HealthState::kDoubtful;
    }
    if (is_slow || flaps) node.probation.OnFault(now);
    if (is_slow || flaps) node.was_unsteady = !is_slow;
    health.probation = is_slow || flaps ? Duration() : node.probation.Left(now);
    changed = changed || health.state != before;
  }
  complaints.merge(FindLongLinks(reports, now));
  return JudgeLinks(complaints, now) || changed;
}

bool HealthTracker::IsUnhealthy(NodeId node) const {
  const auto found = nodes_.find(node);
  return found != nodes_.end() && found->second.health.unhealthy();
}

void HealthTracker::Save(MonitorHistory& history, Instant now, WallMs time_ms) const {
  for (const auto& [id, node] : nodes_) {
    if (!node.probation.Remembered(now)) continue;
    const NodeHealth& health = node.health;
    history.nodes[id] = {node.probation.Save(now, time_ms),
                         node.was_unsteady,
                         health.silences,
                         health.cause,
                         health.kind,
                         static_cast<std::uint64_t>(health.own / 1us),
                         static_cast<std::uint64_t>(health.peers / 1us)};
  }
  for (const auto& [link, probation] : links_) {
    if (probation.Remembered(now)) history.slow_links[link] = probation.Save(now, time_ms);
  }
}

// The next Tick ends the probations that have run out.
void HealthTracker::Restore(const MonitorHistory& history, Instant now, WallMs time_ms) {
  using std::chrono::microseconds;
  for (const auto& [id, record] : history.nodes) {
    Node& node = nodes_[id];
    node.probation.Restore(record.probation, now, time_ms);
    node.was_unsteady = record.unsteady;
    node.health = {record.unsteady ? HealthState::kUnsteady : HealthState::kSlow,
                   {},
                   record.kind,
                   microseconds(record.own_us),
                   microseconds(record.peers_us),
                   record.silences,
                   record.cause};
  }
  for (const auto& [link, record] : history.slow_links) links_[link].Restore(record, now, time_ms);
}

void HealthTracker::AddTo(ClusterView& view) const {
  view.slow_links = slow_links_;
  for (const auto& [id, node] : nodes_) {
    if (node.health.state != HealthState::kHealthy) view.health[id] = node.health;
  }
}

}  // namespace decree::rebalance

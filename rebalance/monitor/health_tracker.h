// Finds nodes and links that are much slower than the others, and nodes that go silent again and
// again. Everything is relative, and only a minority of the nodes can be slow.
#pragma once

#include <map>
#include <string>

#include "rebalance/monitor/cluster_view.h"
#include "rebalance/monitor/hysteresis.h"

namespace decree::rebalance {

std::string_view NameOf(NodeHealth::State state);  // "slow"; a doubtful node is "healthy"
// Of an unhealthy node: "node 3 is slow: a sync takes 100 ms, against 1.20 ms on its peers".
std::string Describe(NodeId node, const NodeHealth& health);

class HealthTracker {
 public:
  using Reports = std::map<NodeId, ReceivedReport>;

  HealthTracker(Duration report_every, Instant now)
      : report_every_(report_every), ticked_at_(now) {}

  void OnReport(const NodeReport& report, Instant now);
  // Call at least once per report interval. Returns whether some node's state has changed.
  bool Tick(const PlacementState& state, const Reports& reports, Instant now, WallMs time_ms);
  void AddTo(ClusterView& view) const;
  bool IsUnhealthy(NodeId node) const;
  void Save(MonitorHistory& history, Instant now, WallMs time_ms) const;
  void Restore(const MonitorHistory& history, Instant now, WallMs time_ms);

 private:
  struct Node {
    NodeHealth health;
    Probation probation;
    bool was_unsteady = false;  // rather than slow, at its last fault
    Instant slow_since = kNever;
    Duration missed{};  // since its last report, counting only time in which this tracker ran
    bool silence_counted = false;
    Instant silence_began;    // the last one
    bool stopped = false;     // cleanly
    Instant saturated_until;  // its delays may be load until then
  };

  bool IsSilent(const Node& node) const { return node.missed >= 4 * report_every_; }
  std::map<NodeId, NodeHealth> FindSlowNodes(const Reports& reports) const;
  using Link = std::pair<NodeId, NodeId>;
  std::set<Link> FindComplaints(const Reports& reports, Instant now) const;
  std::set<Link> FindLongLinks(const Reports& reports, Instant now);
  std::map<NodeId, NodeHealth> FindSuspects(const Reports& reports,
                                            const std::set<Link>& complaints) const;
  std::size_t CountReporting(const Reports& reports) const;
  bool MayBecomeSlow(std::size_t members, std::size_t suspects);
  bool JudgeLinks(const std::set<Link>& complaints, Instant now);
  static bool CountSilence(Node& node, Instant now);

  Duration report_every_;
  Instant ticked_at_;
  std::map<NodeId, Node> nodes_;
  std::map<Link, Probation> links_;  // the lower id first
  std::set<Link> slow_links_;
  std::map<Link, Instant> long_since_;
};

}  // namespace decree::rebalance

// Tracks how busy the nodes are, and learns their speeds.
//
// A node's work is the requests that its workers answer plus the writes that it applies, and its
// speed is work divided by load. That quotient is only rough, because a node with little to do
// makes smaller batches. So speeds follow the CPU quotas, and are otherwise equal, until one node
// is saturated while others have time to spare.
#pragma once

#include <deque>
#include <map>
#include <vector>

#include "rebalance/monitor/cluster_view.h"
#include "rebalance/monitor/hysteresis.h"

namespace decree::rebalance {

class LoadTracker {
 public:
  explicit LoadTracker(Instant now) : window_began_(now), changed_at_(now) {}

  void OnReport(const NodeReport& report, Instant now);
  void Tick(Instant now);
  void AddTo(ClusterView& view) const;
  void Save(MonitorHistory& history) const;
  void Restore(const MonitorHistory& history, Instant now);

 private:
  struct Window {  // means of a few seconds
    int reports = 0;
    double led = 0;
    double work = 0;
    double load = 0;
    std::vector<double> worker_loads;
  };
  struct Node {
    Window current;
    std::deque<Window> recent;  // without a gap, the newest first
    std::uint64_t roles = 0;    // a hash of what it leads and follows
    Instant roles_changed_at;
    std::size_t replicas = 0;
    SteadyAverage load;
    SteadyAverage work;
    Instant compacted_at;  // when it last reported the compaction after a split
    std::optional<double> present_load;

    NodeProfile profile;
    double learned = 1;  // the factor of its speed that its quota does not explain
    double speed = 1;
    int revisions = 0;         // recent ones, of `speed`
    int suspect_windows = 0;   // in a row, in which it was slower than that
    double best_measured = 0;  // in those
  };

  void EndWindow(Node& node, Duration elapsed, Instant now);
  std::optional<double> SpeedOfBottleneck(const Node& node) const;
  void ReviseSpeeds(Instant now);
  void DeriveSpeeds();

  std::map<NodeId, Node> nodes_;
  Instant window_began_;
  Instant changed_at_;                 // some node's load, work or replicas
  std::optional<Instant> revised_at_;  // none: no node has been a bottleneck
};

}  // namespace decree::rebalance

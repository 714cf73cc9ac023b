// Finds the links that are cut, from the peers that each node reports as unreachable. A link counts
// only between two nodes that keep reporting, because a node that is down is unreachable too.
#pragma once

#include <map>
#include <set>
#include <utility>

#include "rebalance/monitor/cluster_view.h"

namespace decree::rebalance {

class LinkTracker {
 public:
  // `was_silent`: the node has not been reporting. Returns whether a verdict has changed.
  bool OnReport(const NodeReport& report, bool was_silent, Instant now);
  // Sets the cut links and the unreachable nodes of a view that says which nodes are alive.
  void AddTo(ClusterView& view) const;
  // Those of the nodes `alive` that most of the others are cut off from. They are a minority.
  std::set<NodeId> UnreachableNodes(const std::set<NodeId>& alive) const;
  bool IsCut(NodeId from, NodeId to) const;
  bool empty() const { return links_.empty(); }  // no link has been in doubt lately

 private:
  struct Link {
    bool complains = false;  // in the caller's last report
    Instant since;           // of that, or since one end has returned
    bool cut = false;
    Duration hold{};  // for which it stays cut after the complaint has ended
    Instant healed_at = kNever;
  };

  std::map<std::pair<NodeId, NodeId>, Link> links_;  // from the caller to its peer
};

}  // namespace decree::rebalance

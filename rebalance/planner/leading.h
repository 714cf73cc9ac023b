// What the nodes that may lead do lead, by one measure, and whether handing a shard over would make
// it more even.
#pragma once

#include <map>
#include <string>

#include "rebalance/planner/layout.h"

namespace decree::rebalance {

class Leading {
 public:
  // kLastingShare is kLastingOps, scaled so that all shards add up to their present rate.
  enum class Measure { kOps, kLastingOps, kLastingShare, kCount };

  Leading(Layout& layout, Measure measure);

  // So little load that how it is spread says nothing.
  bool Idle() const;
  bool Uneven() const;

  bool MayLead(NodeId node) const { return nodes_.contains(node); }
  double Load(NodeId node) const { return nodes_.at(node).load; }
  double Level(NodeId node, double more = 0) const {
    return (nodes_.at(node).load + more) / nodes_.at(node).weight;
  }
  double Fair(NodeId node) const { return mean_ * nodes_.at(node).weight; }
  double Size(const ShardLayout& shard) const {
    if (measure_ == Measure::kCount) return 1;
    return measure_ == Measure::kOps ? shard.ops : shard.lasting_ops * scale_;
  }
  bool Above(NodeId node, double more = 0) const {
    return Load(node) + more - Fair(node) > Slack(node);
  }
  bool Below(NodeId node, double less = 0) const {
    return Fair(node) - Load(node) + less > Slack(node);
  }
  // Handing the shard over would make things more even, which are too uneven now. Rates go up and
  // down: by load the gain is a quarter of what a node may be off, or a wobble would take it back;
  // and one hot shard, which nobody can share, is no reason for others to hand theirs round.
  bool Improves(const ShardLayout& shard, NodeId to) const;
  // It is a fair part of what its leader may be off, so that its rows are worth their way.
  bool Matters(const ShardLayout& shard) const { return 4 * Size(shard) >= Slack(shard.leader); }
  void HandOver(const ShardLayout& shard, NodeId to);  // the shard still names its old leader
  std::string Reason(NodeId from, NodeId to) const;
  std::string Figure(double value) const;

 private:
  struct Node {
    double weight = 0;
    double load = 0;
  };
  double Slack(NodeId node) const;

  Layout& layout_;
  const Measure measure_;
  double scale_ = 1;
  std::map<NodeId, Node> nodes_;
  double mean_ = 0;  // a level: load per weight
};

}  // namespace decree::rebalance

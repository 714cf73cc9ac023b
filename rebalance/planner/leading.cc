#include "rebalance/planner/leading.h"

#include <algorithm>

#include "kv/base/c_locale.h"
#include "rebalance/planner/leader_preference.h"

namespace decree::rebalance {
namespace {

// Rates fluctuate more than sizes: a node is left alone within so many times the threshold.
constexpr double kLoadThresholds = 4;

double PresentToLasting(Layout& layout) {
  double present = 0;
  double lasting = 0;
  for (const ShardLayout& shard : layout.shards()) {
    if (!shard.numbered()) continue;
    present += shard.ops;
    lasting += shard.lasting_ops;
  }
  return lasting > 0 ? present / lasting : 1;
}

// Nodes that vote in shards and should lead none of them.
std::set<NodeId> AvoidedEverywhere(Layout& layout) {
  std::set<NodeId> avoided;
  std::set<NodeId> fit;
  for (const ShardLayout& shard : layout.shards()) {
    for (const Copy& copy : shard.copies) {
      if (!shard.numbered() || !copy.voter || fit.contains(copy.node)) continue;
      const bool fits = RateLeader(layout, shard, copy.node).fit != LeaderFit::kAvoided;
      (fits ? fit : avoided).insert(copy.node);
    }
  }
  std::erase_if(avoided, [&](NodeId node) { return fit.contains(node); });
  return avoided;
}

}  // namespace

Leading::Leading(Layout& layout, Measure measure) : layout_(layout), measure_(measure) {
  if (measure == Measure::kLastingShare) scale_ = PresentToLasting(layout);
  for (const DiskLoad& disk : layout.disks()) {
    if (disk.open) nodes_[disk.node].weight += disk.weight;
  }
  double weights = 0;
  const std::set<NodeId> avoided = AvoidedEverywhere(layout);  // the others share their part
  for (const auto& [id, node] : nodes_) weights += avoided.contains(id) ? 0 : node.weight;
  for (const ShardLayout& shard : layout.shards()) {
    const auto node = nodes_.find(shard.leader);
    if (!shard.numbered() || node == nodes_.end()) continue;
    node->second.load += Size(shard);
    mean_ += Size(shard);
  }
  if (weights > 0) mean_ /= weights;
}

bool Leading::Idle() const {
  double load = 0;
  for (const auto& [id, node] : nodes_) load += node.load;
  return load < kOpsNoise * static_cast<double>(nodes_.size());
}

bool Leading::Uneven() const {
  return std::any_of(nodes_.begin(), nodes_.end(),
                     [&](const auto& node) { return Above(node.first) || Below(node.first); });
}

bool Leading::Improves(const ShardLayout& shard, NodeId to) const {
  const NodeId from = shard.leader;
  const bool ops = measure_ != Measure::kCount;
  const double gain = ops ? Slack(from) / 4 / nodes_.at(from).weight : 0;
  const bool uneven = Above(from) || (Below(to) && (!ops || Load(from) > Fair(from)));
  return Size(shard) > 0 && uneven && Level(to, Size(shard)) + gain < Level(from);
}

void Leading::HandOver(const ShardLayout& shard, NodeId to) {
  const auto from = nodes_.find(shard.leader);
  if (from != nodes_.end()) from->second.load -= Size(shard);
  nodes_.at(to).load += Size(shard);
}

std::string Leading::Reason(NodeId from, NodeId to) const {
  return "node " + ToString(from) + " leads " + Figure(Load(from)) + " of a fair " +
         Figure(Fair(from)) + (measure_ == Measure::kCount ? " shards" : " operations/s") +
         ", node " + ToString(to) + " " + Figure(Load(to)) + " of " + Figure(Fair(to));
}

std::string Leading::Figure(double value) const {
  return FormatDecimal(value, measure_ == Measure::kCount ? 1 : 0);
}

double Leading::Slack(NodeId node) const {
  if (measure_ == Measure::kCount) return layout_.Slack(Fair(node), 1);
  return layout_.Slack(Fair(node) * kLoadThresholds, kOpsNoise);
}

}  // namespace decree::rebalance

// Refusals and faults in words. Rule names and sentences are released, and the decree log stores
// them, so they never change; placement/display_templates.cc rewrites them for display.
#pragma once

#include <string>

#include "rebalance/planner/constraints.h"

namespace decree::rebalance {

std::string NameOf(const NodeModel& node);
std::string NameOf(const DiskModel& disk);  // "node 2", or "disk 1 of node 2" if it has several
std::string WhyLost(const PlanModel& model, const ReplicaModel& replica);
std::string WhyAwaited(const PlanModel& model, const ReplicaModel& silent);
std::string WhyDraining(const DiskModel& disk);
// For the refusal of a constraint: "disk 3 of node 2 would be 91 % full, the limit is 85 %".
std::string Describe(const PlanModel& model, Refusal refusal, const Step& step);
// What keeps the disk that comes nearest from taking the replica, if none can.
std::string WhyNoTarget(const PlanModel& model, const ShardModel& shard, const DiskModel* leaving);

// Adds rejected candidates to a plan, but only a few for each shard.
class Rejections {
 public:
  Rejections(const PlanModel& model, Plan& plan) : model_(model), plan_(plan) {}

  // To be asked before a reason is put into words. False: the rejection is only counted.
  bool Wants(const ShardModel& shard);
  void Add(const ShardModel& shard, NodeId from, NodeId to, Refusal refusal, std::string reason);
  // The refusal of a constraint, after the reason for the step.
  void Add(const Step& step, Refusal refusal, const std::string& reason);

 private:
  const PlanModel& model_;
  Plan& plan_;
  std::vector<std::size_t> counts_ = std::vector<std::size_t>(model_.shards().size());
};

}  // namespace decree::rebalance

// How the work is spread over the nodes. A node's share follows its speed; the size of its disks
// says nothing about how much it can serve.
#pragma once

#include <functional>

#include "rebalance/planner/distribution.h"
#include "rebalance/planner/model.h"

namespace decree::rebalance {

inline constexpr double kLightLoad = 0.5;

// One bin of weight 1 for each node that may lead, with the number of its leaders.
Distribution MeasureLeaders(const PlanModel& model);
// "node 1 leads 9.0 of a fair 4.0 shards, node 2 1.0 of 4.0".
std::string WhyUneven(const Distribution& spread, const NodeModel& from, const NodeModel& to,
                      const char* unit, int decimals);

// A node's work is the requests of the shards that it leads, plus the writes that it applies.
class NodeWork {
 public:
  using Rate = std::function<double(const ShardModel&)>;

  // Fills `spread`, which the caller keeps up to date.
  NodeWork(const PlanModel& model, Distribution& spread, const Rate& led, double writes_scale = 1);

  bool idle() const { return idle_; }  // so few requests that their distribution says nothing
  bool IsOverloadedByReplicas(const NodeModel& node) const;  // even if it led nothing
  bool LeadsItsShare(const NodeModel& node) const;           // whatever it follows
  // Whether shifting this amount gains more than the noise.
  bool Improves(const NodeModel* from, const NodeModel& to, double amount) const;
  void TrackMove(const Step& step);
  std::string Reason(const NodeModel& from, const NodeModel& to) const;

 private:
  const PlanModel& model_;
  const Distribution& spread_;
  std::vector<double> applied_;  // by each node
  double led_per_speed_ = 0;
  bool idle_ = true;
};

}  // namespace decree::rebalance

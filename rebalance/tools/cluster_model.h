// A cluster without storage or a network, run by the real monitor, planner and scheduler. The model
// knows the truth about disks, shards and nodes, and tells the monitor a noisy version of it.
#pragma once

#include <map>
#include <set>

#include "kv/base/random.h"
#include "rebalance/monitor/cluster_monitor.h"
#include "rebalance/scheduler/scheduler.h"

namespace decree::rebalance {

struct ModelledNode {
  NodeRecord record;
  double max_ops_per_s = 10'000;  // of each worker
  std::uint32_t workers = 1;
  Duration sync = 1ms;
  bool down = false;
  NodeProfile profile;
};

struct ModelledShard {
  double bytes = 0;  // of keys and values
  double compression = 1;
  double ops_per_s = 0;
  NodeId leader;
  bool hot_tag = false;

  double disk_bytes() const { return bytes * compression; }
};

struct ClusterTruth {
  PlacementState state;
  std::map<NodeId, ModelledNode> nodes;
  std::map<ShardId, ModelledShard> shards;  // the placement group too
  std::map<Incarnation, double> foreign_bytes;
  std::set<NodeId> cut_link;  // its two ends, or empty

  bool IsCut(NodeId a, NodeId b) const {
    return a != b && cut_link.contains(a) && cut_link.contains(b);
  }
  std::set<NodeId> AllShardsNodes() const;
  // Foreign files, replicas, and a reserve of the size of the largest one, up to 1 GiB.
  std::map<Incarnation, double> UsedBytes() const;
  std::map<NodeId, std::vector<double>> WorkerLoads() const;  // above 1 if overloaded
};

class ClusterModel {
 public:
  struct Counts {
    std::size_t moves = 0;  // that started, splits too
    std::size_t splits = 0;
    std::size_t transfers = 0;
    double bytes = 0;
    std::string last_reason;
  };

  ClusterModel(const Founding& founding, std::uint64_t seed);

  CommandResult Apply(PlacementChange change);
  NodeId Join(const NodeRecord& node);
  void ChangePlacementLeader();
  // Lets the time pass. Then moves may end, every running node reports once, and the scheduler
  // runs.
  void Step(Duration elapsed);

  Instant now() const { return now_; }
  const Counts& counts() const { return counts_; }

  ClusterTruth truth;
  double rollback_chance = 0;

 private:
  WallMs TimeMs() const { return static_cast<WallMs>(now_.ns / 1'000'000); }
  double Noisy(double value, double amplitude);
  void EndMoves();
  void Elect();
  std::map<NodeId, NodeReport> Reports(Duration elapsed);
  void Schedule();

  Random random_;
  Instant now_ = Instant() + 1s;
  Slot slot_;
  ClusterMonitor monitor_{{}, now_};
  Scheduler scheduler_;
  Counts counts_;
};

}  // namespace decree::rebalance

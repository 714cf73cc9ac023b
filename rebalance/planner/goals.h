// Judges transfers, moves and swaps by the goals that are quantities. Each has a metric with a
// cost. An action must lower one cost by more than the noise and raise no earlier one, so no
// sequence of actions returns to where it began. Replicas, zones and leader preferences are rules
// instead, which the caller checks.
#pragma once

#include <array>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "rebalance/planner/distribution.h"

namespace decree::rebalance {

// In the order of the goals.
enum class Metric : std::uint8_t {
  kSpace,        // bytes used on each disk, by any program
  kLoad,         // the work of each node, as a steady average
  kRate,         // the same, as last reported
  kReplicas,     // on each disk, by CountOfCopy
  kBytes,        // of the replicas on each disk
  kLeaderCount,  // of each node
};

// A transfer, a move, or one half of a swap.
struct PlanStep {
  ShardLayout* shard = nullptr;
  DiskIndex leader = kNoDisk;  // the node that leads afterwards
  DiskIndex from = kNoDisk;    // the way of a replica; none in a transfer
  DiskIndex to = kNoDisk;
};
using PlanSteps = std::span<const PlanStep>;

class Goals {
 public:
  // Transfers are cheap, so they also even out light loads, and go by the present rates too.
  enum class Mode : std::uint8_t { kTransfers, kMoves };

  Goals(Layout& layout, Mode mode);

  const Distribution& Of(Metric metric) const {
    return metrics_.at(static_cast<std::size_t>(metric));
  }
  double SizeOf(Metric metric, const ShardLayout& shard) const;
  // What each replica adds to its node's work. Until speeds are known, only leading counts.
  double ReplicaWork(const ShardLayout& shard) const;
  bool IsOverloadedByReplicas(DiskIndex node) const;  // even if it led nothing
  bool LeadsItsShare(DiskIndex node) const;           // of the requests, whatever it follows
  DiskIndex LeaderOf(const ShardLayout& shard) const { return leaders_[IndexOf(shard)]; }
  bool Idle() const { return idle_; }  // so few requests that their distribution says nothing
  bool NeedsRelief(DiskIndex from, DiskIndex to) const;  // one node is near saturation, one is not

  // Whether shifting this amount lowers the metric's cost by more than the noise.
  bool Improves(Metric metric, DiskIndex from, DiskIndex to, double amount) const;
  double Harm(Metric metric, PlanSteps steps) const;  // how much its cost rises; at least 0
  std::optional<Metric> FirstWorsened(Metric before, PlanSteps steps) const;
  // The caller changes the layout accordingly.
  void Apply(const PlanStep& step);

  std::string Reason(Metric metric, DiskIndex from, DiskIndex to) const;

 private:
  static constexpr std::size_t kMetrics = 6;

  struct Shift {  // between two bins
    DiskIndex from = kNoDisk;
    DiskIndex to = kNoDisk;
    double amount = 0;
  };

  Distribution& Mutable(Metric metric) { return metrics_.at(static_cast<std::size_t>(metric)); }
  std::size_t IndexOf(const ShardLayout& shard) const {
    return static_cast<std::size_t>(&shard - layout_.shards().data());
  }
  std::array<Shift, 2> ShiftsOf(Metric metric, const PlanStep& step) const;
  bool IsFarFromSaturation(const Shift& shift) const;
  std::optional<double> BusyShare(DiskIndex node) const;
  void MeasureDisks();
  void MeasureNodes();
  void ExpectLeaders();

  Layout& layout_;
  const Mode mode_;
  double load_scale_ = 1;
  std::array<Distribution, kMetrics> metrics_;
  bool idle_ = true;
  double led_per_speed_ = 0;
  std::vector<double> replica_work_;  // of each node
  std::vector<DiskIndex> leaders_;    // of each shard, once the plan has run
};

}  // namespace decree::rebalance

// What is true of the cluster now, as far as the placement leader knows.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "kv/base/time.h"
#include "rebalance/monitor/disk_limits.h"
#include "rebalance/monitor/node_report.h"
#include "rebalance/placement/placement.h"

namespace decree::rebalance {

struct ShardLoad {
  std::uint64_t bytes = 0;  // of keys and values
  double ops_per_s = 0;
  NodeId leader;
  std::optional<double> lasting_ops_per_s;  // worker_ops_per_s over the last half minute
  bool sweeping = false;           // `bytes` may include keys that a split gave to another shard
  bool hot_tag = false;            // most of its requests are for keys with one hash
  Depth uncompacted_splits = 0;    // of how many splits some replica still stores the other half
  std::uint64_t answer_bytes = 0;  // of idempotency keys, which both halves of a split keep
  // These three stay constant while the reports only fluctuate (ShardEstimates).
  std::optional<double> steady_ops_per_s;
  std::optional<std::uint64_t> disk_bytes;  // of its largest replica
  double compression = 1;                   // bytes on disk per byte, without garbage; at most 1
  bool compression_known = false;           // otherwise it is that of the other shards
  double writes_per_s = 0;                  // that each replica applies
  double steady_writes_per_s = 0;
  double local_reads_per_s = 0;  // the part of ops_per_s that does not move with the leader
  std::optional<double> steady_led_per_s;  // the other part
  double direct_reads_per_s = 0;  // the part of ops_per_s that runs on its callers' threads

  double worker_ops_per_s() const { return ops_per_s - direct_reads_per_s; }
  std::uint64_t space() const { return disk_bytes.value_or(bytes); }  // that a new replica needs
};

struct NodeHealth {
  // kDoubtful: slow, but not for long yet. The node keeps its leaders and gets no more.
  enum class State : std::uint8_t { kHealthy, kDoubtful, kSlow, kUnsteady };
  State state = State::kHealthy;
  Duration probation{};  // that is left; 0 while the node is still slow or silent
  // The last evidence.
  LatencyKind kind = LatencyKind::kSync;
  Duration own{};
  Duration peers{};
  std::uint32_t silences = 0;
  using Cause = SlowCause;
  Cause cause = Cause::kLatency;

  bool unhealthy() const { return state >= State::kSlow; }
};

struct ClusterView {
  const PlacementState* state = nullptr;
  std::map<ShardId, ShardLoad> loads;              // missing: unknown, counted as empty
  std::map<NodeId, bool> alive;                    // fresh report within the liveness window
  std::map<NodeId, bool> dead_for_good;            // past dead_node_delay_s: replace its replicas
  std::set<Incarnation> awaited_disks;             // missing for less than that: they may come back
  std::set<NodeId> maintained;                     // keep their copies, lead nothing, take nothing
  std::set<std::pair<ShardId, ReplicaId>> behind;  // voters that wait for a snapshot: no leaders
  std::set<ShardId> placed_leaders;                // an operator chose who leads: left alone
  bool load_lasts = true;  // false: it was even a moment ago; no copy moves for a passing wave
  std::size_t reasons_a_shard = 3;  // why not, at most
  // Bounds the search for optional moves, in candidates that it looks at. Another `search_round`
  // makes it begin at other disks, so that hopeless ones cannot hide the rest for ever.
  std::size_t max_effort = SIZE_MAX;
  std::size_t search_round = 0;
  std::set<NodeId> also_draining;  // planned as if these nodes were being drained
  std::map<Incarnation, std::uint64_t> disk_used_bytes;
  std::map<Incarnation, std::uint64_t> disk_leftover_bytes;  // of replicas that have moved away
  std::map<Incarnation, DiskVitals> disk_vitals;
  std::set<Incarnation> full_disks;
  std::set<Incarnation> recently_high_disks;  // above the high mark, or on probation after that
  Incarnation also_draining_disk;             // as also_draining
  std::set<ReplicaKey> unreported;            // members that their live node does not have open
  std::map<ReplicaKey, Errc> stuck;           // members that keep failing to fetch a snapshot
  std::map<NodeId, NodeHealth> health;        // missing: healthy
  std::map<NodeId, double> node_loads;        // from 0 to 1, steady; missing: unknown
  std::map<NodeId, double> present_loads;     // the same over the last second or two
  // Up to 1. Empty until some node has been a bottleneck, or has a smaller CPU quota.
  std::map<NodeId, double> node_speeds;
  // Over the last 20 seconds. Less extreme once no load has changed for a long time.
  std::map<NodeId, std::vector<double>> worker_loads;
  std::map<std::pair<NodeId, NodeId>, Duration> round_trips;  // as the first one has measured it
  WallMs time_ms = 0;              // replicated time; 0: unknown, and no shard rests
  std::size_t workers = 0;         // of all nodes that are alive
  std::set<ShardId> differing;     // their replicas are evidence, which a split would rewrite
  std::set<ShardId> shrinking;     // as in SplitAdvice
  std::size_t planned_shards = 0;  // likewise
  std::set<std::pair<NodeId, NodeId>>
      cut_links;                 // both report, but the first cannot call the second
  std::set<NodeId> unreachable;  // cut off from most other nodes
  std::set<std::pair<NodeId, NodeId>> slow_links;  // often delayed, between two healthy nodes
  std::set<Incarnation> stalled_disks;
  // Stalled or unreachable for dead_node_delay_s: their replicas are replaced.
  std::set<Incarnation> abandoned_disks;
  std::set<ReplicaKey> damaged;
  std::set<NodeId> all_shards;  // they want a voter of every shard

  // Each node sends its messages on connections of its own, so votes need both directions.
  bool Linked(NodeId a, NodeId b) const {
    return !cut_links.contains({a, b}) && !cut_links.contains({b, a});
  }
  double SpeedOf(NodeId node) const {
    const auto found = node_speeds.find(node);
    return found == node_speeds.end() ? 1 : found->second;
  }
  NodeHealth HealthOf(NodeId node) const {
    const auto found = health.find(node);
    return found == health.end() ? NodeHealth() : found->second;
  }
};

// Whether the second load is near saturation, and the first leaves time to spare. Larger batches
// absorb most additional work, so near the top a small difference means much.
inline bool CouldRelieve(double load, double busy_load) {
  constexpr double kNearSaturation = 0.7;
  constexpr double kSpareTime = 0.2;
  constexpr double kNoise = 0.04;
  return busy_load >= kNearSaturation &&
         busy_load - load >= std::clamp(1 - busy_load, kNoise, kSpareTime);
}

inline bool IsAboveHighMark(const Settings& settings, const NodeReport& node,
                            const DiskReport& disk) {
  const auto vitals = node.vitals.disks.find(disk.incarnation);
  const std::uint64_t reserved =
      vitals == node.vitals.disks.end() ? 0 : vitals->second.reserved_bytes;
  return disk.used_bytes + reserved > DiskLimits(settings, disk.capacity_bytes).HighMark();
}

}  // namespace decree::rebalance

// The planner: a cluster view in; moves, each with its reason, and rejected candidates, each with
// its reason, out. Pure. Its result is a fixed point: after its moves nothing more is planned.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "kv/base/time.h"
#include "rebalance/monitor/cluster_view.h"
#include "rebalance/move/move_reasons.h"
#include "rebalance/placement/placement.h"

namespace decree::rebalance {

// What the planner wants, most important first. An action must improve one goal by more than the
// noise and worsen no earlier one, which makes plans converge.
enum class Goal : std::uint8_t {
  kReplicas,  // every group has its replicas, and draining nodes and disks are empty
  kZones,     // the replicas of a group are in different zones
  kSpace,     // no disk is above the high mark while another has room
  kAllShards,  // nodes that ask for it have a voter of every shard
  kLeaders,   // leaders are on healthy, preferred nodes
  kLoad,      // no node is near saturation while another has time to spare
  kBalance,   // replica counts, bytes and leaders are near their means
};
std::string_view NameOf(Goal goal);  // "space"

struct PlannedMove {
  StartMove start;
  NodeId from;  // 0: fill-up
  Incarnation from_disk;
  std::uint64_t bytes = 0;
  Goal goal = Goal::kReplicas;
  bool awaits_room = false;  // it fits only once other replicas have left its target
  bool fills_new_disk = false;  // so it does not wait for the splits and compactions of its shard
};
struct RejectedMove {
  ShardId shard;
  NodeId from;
  NodeId to;
  std::string rule;  // "disk_full", "zone", "in_flight_limit"...
  std::string reason;
};
enum class TransferCause : std::uint8_t {
  kLeaves,  // its node is drained, under maintenance or outside `leader_zones`: not to be put off
  kFar,     // another voter is much nearer to a quorum
  kHealth,  // its node is slow or unsteady
  kLoad,    // operations are uneven: before any data moves for balance
  kCount,   // leaders are, in an idle cluster
};
// Leaders are evened out cheaply: by handing over, not by moving rows.
struct PlannedTransfer {
  ShardId shard;
  NodeId from;
  NodeId to;
  ReplicaId to_replica;
  TransferCause cause = TransferCause::kCount;
  std::string reason;
  Goal goal() const {
    if (cause == TransferCause::kCount) return Goal::kBalance;
    return cause == TransferCause::kLoad ? Goal::kLoad : Goal::kLeaders;
  }
};
struct Plan {
  std::vector<PlannedMove> moves;          // in the order they should start
  std::vector<PlannedTransfer> transfers;  // before the moves
  std::vector<RejectedMove> rejected;
  std::size_t unsaid = 0;  // reasons beyond those
  std::size_t more = 0;    // moves after those, of a plan that is shown
  std::uint64_t more_bytes = 0;
  bool incomplete = false;      // the search has reached ClusterView::max_effort
  bool load_is_uneven = false;  // copies move for it, or would if it lasts
  double spread_before = 0;     // (max - min) / mean of replicas a disk, by capacity
  double spread_after = 0;
};

// A copy counts once per GiB, and at least once: small shards are balanced by number and large ones
// by size, with no jump in between. Whole sixteenths keep sums exact.
inline double CountOfCopy(std::uint64_t bytes) {
  const std::uint64_t sixteenths = bytes >> 26;
  return std::max(1.0, static_cast<double>(sixteenths) / 16);
}

// A plan holds up a worker, so the placement leader's must take much less than an election timeout.
inline constexpr std::size_t kLeaderEffort = 500'000;
inline constexpr std::size_t kShownEffort = 4'000'000;  // an operator's plan runs on another thread

// Every move that the rules want, moves in flight counted as done. `limit` bounds the list.
Plan MakePlan(const ClusterView& view, std::size_t limit);
struct WaitingMove {
  PlannedMove move;
  std::string rule;  // "in_flight_limit", "resting", "switched_off"...
  std::string reason;
};
struct Startable {
  std::vector<PlannedMove> start;
  std::vector<WaitingMove> waiting;  // every other move that was planned or approved
  bool urgent = false;               // a repair, a drain or a move for space is due
  std::set<ShardId> for_new_disks;  // their moves start now or are queued, and go before splits
};
// The moves that may start now under the per-disk limits and the one-move-a-shard rule: repairs and
// drains of `plan`, then those of an approved plan, then balance, as the settings allow.
Startable StartableNow(const ClusterView& view, const Plan& plan);
std::map<MoveId, Turn> WaitingTurns(const ClusterView& view);  // of all that bring no rows yet
// What a move of so many bytes takes at the rate of the settings: to copy, and to read them
// again if verification is full.
double SecondsFor(std::uint64_t bytes, const Settings& settings);
// The whole plan as it is shown: at most `most` moves of it, and how many follow; what waits stands
// among the rejected, too, with what it waits for.
Plan PlanToShow(const ClusterView& view, std::size_t most);
double Spread(const ClusterView& view);
// By what the plan does, not by its figures: the next placement leader gives the same plan the same
// number. Below 2^40.
std::uint64_t NumberOf(const Plan& plan);
// Why not every copy on `view.also_draining` or `also_draining_disk` could go elsewhere, or empty.
std::string DrainObstacle(const ClusterView& view);
// For each node of `view.all_shards` that cannot get all its voters: which it lacks, and why.
std::map<NodeId, std::string> UnmetAllShards(const ClusterView& view);

}  // namespace decree::rebalance

// The planner's picture of the cluster, with the moves in flight counted as done. Only Apply
// changes it, and every replica remembers where it began: the plan is the difference.
#pragma once

#include <algorithm>
#include <array>
#include <deque>
#include <optional>
#include <span>

#include "rebalance/planner/failed_moves.h"
#include "rebalance/planner/planner.h"

namespace decree::rebalance {

struct DiskModel;
struct ShardModel;

// How full a move may make its target.
enum class Room : std::uint8_t {
  kNow,              // up to DiskLimits::ForTarget
  kForRepair,        // above the high mark, because the shard lacks a replica
  kForSwap,          // nearly full, because a larger replica leaves it next
  kAfterDepartures,  // as kNow, once the replicas that are leaving it have gone
};

struct NodeModel {
  std::size_t index = 0;  // in PlanModel::nodes
  NodeId id;
  std::string zone;
  std::size_t zone_id = 0;  // 0: it has none
  std::vector<const DiskModel*> disks;
  bool drains = false;
  bool all_shards = false;  // it wants a voter of every shard, so it takes no share of the data
  bool open = false;        // some disk of it is
  double speed = 1;
  std::optional<double> load;  // from 0 to 1
  double leaders = 0;          // of numbered shards
};

struct DiskModel {
  enum class Health : std::uint8_t { kLost, kSilent, kLive };
  // From kClosed on, the disk has a share of the data. Only an open one takes replicas.
  enum class Use : std::uint8_t { kDraining, kUnused, kClosed, kOpen };

  std::size_t index = 0;  // in PlanModel::disks
  Incarnation id;
  const NodeModel* node = nullptr;
  std::size_t number = 0;  // among the disks of its node
  Health health = Health::kLost;
  Use use = Use::kUnused;
  bool on_probation = false;   // it was above the high mark lately, or its node is unsteady
  bool room_promised = false;  // a planned move needs what `leaving` frees
  double weight = 1;           // capacity, relative to the mean
  std::uint64_t capacity = 0;  // 0: unknown
  std::uint64_t used = 0;      // including what is on its way
  std::uint64_t arriving = 0;  // of `used`, by moves in flight, which may be counted twice
  std::uint64_t leaving = 0;   // of `used`, what moves will free
  std::uint64_t largest = 0;   // replica
  DiskVitals vitals;
  std::vector<const ShardModel*> shards;  // in order, so the placement group is last
  std::size_t replicas = 0;               // of numbered shards
  double count = 0;                       // the sums over `shards`
  double mebibytes = 0;

  bool has_share() const { return use >= Use::kClosed; }
  bool open() const { return use == Use::kOpen; }
  // A disk sets aside the size of its largest replica for compactions (store::FileReserve).
  std::uint64_t ReserveGrowth(std::uint64_t replica_bytes) const {
    const std::uint64_t reserve = std::min(replica_bytes, std::uint64_t{1} << 30);
    return reserve - std::min(reserve, largest);
  }
};

struct ReplicaModel {
  struct Origin {
    const DiskModel* disk = nullptr;  // null: the plan adds the replica
    ReplicaId id;
    bool voter = true;
    bool stuck = false;
    bool arriving = false;     // by a move in flight
    std::size_t decision = 0;  // why it leaves, as an index of PlanModel::decisions
  };

  const DiskModel* disk = nullptr;  // null: the plan drops the replica
  Origin origin;
  Room room = Room::kNow;
  bool substitute = false;  // it moves in place of another replica, which stays

  const NodeModel& node() const { return *disk->node; }
  bool planned() const { return disk != origin.disk; }
  bool settled() const { return !planned() && !origin.arriving; }
  bool voter() const { return origin.voter; }
  bool lost() const {
    return disk->health == DiskModel::Health::kLost || (origin.stuck && !planned());
  }
  bool live() const { return disk->health == DiskModel::Health::kLive && !lost(); }
  bool draining() const { return disk->use == DiskModel::Use::kDraining; }
};

// A change of one shard.
struct Step {
  enum class Kind : std::uint8_t { kMove, kPromotion, kTransfer };

  const ShardModel* shard = nullptr;
  const DiskModel* from = nullptr;  // null: a move adds a replica
  const DiskModel* to = nullptr;    // null: a move drops one. Otherwise the replica that is meant.
  Kind kind = Kind::kMove;
  Room room = Room::kNow;
  std::uint64_t freed = 0;    // on `to`, by the other step of a swap
  bool takes_leader = false;  // the shard's leadership is meant to follow the move
};

// One step, or the two of a swap.
class PlanAction {
 public:
  PlanAction(const Step& step) : steps_{step} {}  // NOLINT(google-explicit-constructor)
  PlanAction(const Step& first, const Step& second) : steps_{first, second}, size_(2) {}
  std::span<const Step> steps() const { return std::span(steps_).first(size_); }

 private:
  std::array<Step, 2> steps_;
  std::size_t size_ = 1;
};

// Why a step was taken.
struct Decision {
  std::string reason;
  Goal goal = Goal::kReplicas;
  MoveCause cause = MoveCause::kBalance;
  TransferCause transfer_cause = TransferCause::kCount;
  bool fills_new_disk = false;
};

// How many other replicas of a shard are in some zone. Live ones weigh first: only they can vote.
struct ZoneCollisions {
  std::size_t live = 0;
  std::size_t all = 0;
  auto operator<=>(const ZoneCollisions&) const = default;
};

struct ShardModel {
  std::size_t index = 0;  // in PlanModel::shards
  ShardId id;
  Epoch epoch;
  std::vector<ReplicaModel> replicas;
  std::vector<ReplicaModel> dropped;
  std::size_t wanted = 0;                      // replicas
  const std::set<NodeId>* minority = nullptr;  // see MinorityNodes; never null
  const NodeModel* leader = nullptr;
  const NodeModel* first_leader = nullptr;  // before the plan's transfers
  std::size_t transfer_decision = 0;
  const DiskModel* promoted = nullptr;  // of the learner that is to get a vote
  std::size_t promotion_decision = 0;
  bool busy = false;                    // a move is in flight: nothing new can start
  const FailedMoves* failed = nullptr;  // null: its last move was not rolled back
  Incarnation recently_left;            // by its last move
  std::uint64_t data_bytes = 0;         // of keys and values
  std::uint64_t space = 0;              // with garbage: what a replica takes on a disk
  // What balance goes by. All are 0 for the placement group.
  double count = 0;      // by CountOfCopy, or the parts into which it is about to split
  double mebibytes = 0;  // as compressed
  double ops = 0;        // a second, that move with the leader
  double lasting_ops = 0;
  double lasting_writes = 0;  // that each replica applies; 0 while all nodes count as equal

  bool numbered() const { return id != kPlacementShard; }
  NodeId leader_id() const { return leader != nullptr ? leader->id : NodeId(); }
  const ReplicaModel* On(const DiskModel* disk) const;  // null: it has no replica there
  const ReplicaModel* On(const NodeModel& node) const;
  const ReplicaModel* Left(const NodeModel& node) const;  // one that the plan takes from there
  bool Changes() const { return busy || !std::ranges::all_of(replicas, &ReplicaModel::settled); }
  bool HasQuorum() const;
  bool FailedAt(const DiskModel& disk) const { return failed && failed->targets.contains(disk.id); }
  // Of a replica on `disk`, once that on `leaving` is gone. Unnamed zones never collide.
  ZoneCollisions Collisions(const DiskModel* leaving, const DiskModel& disk) const;

  bool InMinority(const NodeModel& node) const { return minority->contains(node.id); }
  // How many more voters the minority may get once the replica on `leaving` is gone. Negative: it
  // has too many.
  int MinorityRoom(const DiskModel* leaving = nullptr) const;

  void Apply(const Step& step, std::size_t decision);
};

class PlanModel {
 public:
  explicit PlanModel(const ClusterView& view);
  PlanModel(const PlanModel&) = delete;  // its parts point to each other
  PlanModel& operator=(const PlanModel&) = delete;

  const ClusterView& view() const { return view_; }
  const Settings& settings() const { return view_.state->settings(); }
  const std::deque<NodeModel>& nodes() const { return nodes_; }
  const std::deque<DiskModel>& disks() const { return disks_; }
  const std::vector<ShardModel>& shards() const { return shards_; }  // the placement group last
  const std::vector<Decision>& decisions() const { return decisions_; }
  std::size_t moves() const { return moves_; }  // in the plan so far, promotions too
  std::size_t transfers() const { return transfers_; }
  bool AnyMoveFailed() const { return !failed_.empty(); }

  // How far from its fair share something may be and still be even: `least` at least.
  double Slack(double fair, double least) const {
    return std::max(fair * settings().threshold_percent / 100.0, least);
  }
  // A voter, other than that on `leaving`, that a Seal could not name. Null: there is none.
  const ReplicaModel* AwayVoter(const ShardModel& shard, const DiskModel* leaving) const;
  bool CouldLead(const ShardModel& shard, const ReplicaModel& replica) const;  // at once
  bool RestsFromBalance(const ShardModel& shard) const;  // after moves that were rolled back
  bool IsAskedAbout(const DiskModel& disk) const;        // by DrainObstacle

  // `decisions` has one for each step.
  void Apply(const PlanAction& action, std::vector<Decision> decisions);
  // The moves and transfers that lead from the first state to the present one.
  Plan Difference() const;

 private:
  NodeModel& NodeFor(NodeId id);
  const DiskModel& DiskFor(const ReplicaPlace& place);
  DiskModel& AddDisk(NodeModel& node, Incarnation id);
  void AddDisks(const NodeRecord& record);
  void WeighDisks();
  void AddShard(ShardId id, const ShardRecord& record);
  void AddReplicas(ShardModel& shard, const ShardRecord& record);
  void Hold(const ShardModel& shard, const DiskModel* disk, bool holds);
  void Account(const ShardModel& shard, bool add);

  const ClusterView& view_;
  const std::map<ShardId, FailedMoves> failed_;
  std::deque<NodeModel> nodes_;
  std::deque<DiskModel> disks_;
  std::map<NodeId, std::size_t> node_indexes_;
  std::map<std::string, std::size_t> zone_ids_ = {{"", 0}};
  std::map<std::size_t, std::set<NodeId>> minorities_;  // by the wanted number of replicas
  std::vector<ShardModel> shards_;
  std::vector<Decision> decisions_;
  std::size_t moves_ = 0;
  std::size_t transfers_ = 0;
};

}  // namespace decree::rebalance

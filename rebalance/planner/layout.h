// The planner's picture of the cluster: which disk holds which copies, with moves in flight counted
// as done, and what has been planned on top of it so far.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "rebalance/planner/failed_moves.h"
#include "rebalance/planner/planner.h"

namespace decree::rebalance {

using DiskIndex = std::size_t;
inline constexpr DiskIndex kNoDisk = static_cast<DiskIndex>(-1);

// How full a move may make its target.
enum class Room : std::uint8_t {
  kNow,              // up to DiskLimits::ForTarget
  kAfterDepartures,  // the same, once the replicas that are leaving it have gone
  kForSwap,          // nearly full, because a larger replica leaves it next
  kForRepair,        // above the high mark, because the shard lacks a replica
};

struct ShardLayout;

struct DiskLoad {
  Incarnation id;
  NodeId node;
  std::size_t index = 0;  // among the disks of its node
  DiskIndex first = 0;    // of those; it stands for the node
  std::string zone;
  std::size_t zone_id = 0;  // 0: it has none
  double weight = 1;           // capacity, relative to the mean
  std::uint64_t capacity = 0;  // 0: unknown
  std::uint64_t used = 0;      // with what is on its way counted
  std::uint64_t arriving = 0;  // of `used`, by moves in flight, which may be counted twice
  std::uint64_t leaving = 0;   // of `used`, what moves will free
  std::uint64_t largest = 0;   // replica
  DiskVitals vitals;
  bool room_promised = false;  // a planned move needs what `leaving` frees
  bool lost = false;           // its copies must be replaced
  bool live = false;           // it works, and its node reports
  bool draining = false;
  bool on_probation = false;   // was above the high mark lately, or its node is unsteady
  bool good = false;           // its node names it, and it works
  bool awaited = false;        // missing, but not for long
  bool counted = false;        // takes part in the mean
  bool open = false;           // may receive copies
  double count = 0;            // copies of numbered shards, each by CountOfCopy
  std::uint64_t bytes = 0;
  std::vector<ShardLayout*> shards;  // the numbered ones, in order

  // A disk sets aside the size of its largest replica for compactions (store::FileReserve).
  std::uint64_t ReserveGrowth(std::uint64_t replica_bytes) const {
    constexpr std::uint64_t kMaxReserveBytes = std::uint64_t{1} << 30;
    const std::uint64_t reserve = std::min(replica_bytes, kMaxReserveBytes);
    return reserve - std::min(reserve, largest);
  }
  std::uint64_t UsedAfter(std::uint64_t more, Room room) const {
    // This near the top, the reserve decides whether the disk still takes writes.
    if (room == Room::kForRepair) return used + more + vitals.reserved_bytes + ReserveGrowth(more);
    return used + more - (room == Room::kAfterDepartures ? std::min(used, leaving) : 0);
  }
  double CountLevel(double more = 0) const { return (count + more) / weight; }
  double ByteLevel(std::uint64_t more = 0) const {
    return static_cast<double>(bytes + more) / weight;
  }
};

struct Copy {
  ReplicaId replica;  // 0: planned
  NodeId node;
  Incarnation incarnation;
  DiskIndex disk = kNoDisk;  // kNoDisk: a disk that nobody knows any more
  bool voter = true;
  bool stuck = false;
  bool arriving = false;               // by a move in flight
  std::optional<std::size_t> planned;  // by this entry of the plan
};

struct ShardLayout {
  ShardId id;
  Epoch epoch;
  std::vector<Copy> copies;
  const FailedMoves* failed = nullptr;  // null: its last move was not rolled back
  bool busy = false;                    // a move is in flight: nothing new can start
  std::uint64_t data_bytes = 0;  // of keys and values
  std::uint64_t bytes = 0;       // those as compressed: what balance goes by
  std::uint64_t space = 0;       // with garbage: what a copy takes on a disk
  double ops = 0;          // a second
  double lasting_ops = 0;  // the same over the last half minute
  NodeId leader;
  double lasting_writes = 0;
  double parts = 1;  // into which it is about to split
  double count() const { return std::max(parts, CountOfCopy(bytes)); }
  bool numbered() const { return id != kPlacementShard; }
  std::size_t CopyOn(DiskIndex disk) const {  // which of `copies`; their number: none
    const auto found = std::find_if(copies.begin(), copies.end(),
                                    [disk](const Copy& copy) { return copy.disk == disk; });
    return static_cast<std::size_t>(found - copies.begin());
  }
  // The last moves of the shard to that disk were rolled back.
  bool FailedAt(Incarnation target) const { return failed && failed->targets.contains(target); }
};

// How many other copies of a shard are in some zone. Live ones weigh first: only they can vote.
struct ZoneCollisions {
  std::size_t live = 0;
  std::size_t all = 0;
  auto operator<=>(const ZoneCollisions&) const = default;
};

class Layout {
 public:
  Layout(const ClusterView& view, Plan& plan);

  const ClusterView& view() const { return view_; }
  const Settings& settings() const { return view_.state->settings(); }
  // How far from its fair load something may be and still be even: `one` at least.
  double Slack(double fair, double one) const {
    return std::max(fair * settings().threshold_percent / 100.0, one);
  }
  // The same for counts: an average copy, unless that is a large part of a disk's load.
  double CountSlack(double fair) const {
    return Slack(fair, std::clamp(fair / 4, 1.0, mean_count_));
  }
  bool HasLargeShards() const { return mean_count_ > 1; }
  std::vector<DiskLoad>& disks() { return disks_; }
  std::vector<ShardLayout>& shards() { return shards_; }  // the placement group last
  ShardLayout& Shard(ShardId id);
  DiskIndex FirstDiskOf(NodeId node) const;  // kNoDisk: the node is unknown
  const std::vector<PlannedMove>& planned() const { return plan_.moves; }

  std::uint32_t Wanted(const ShardLayout& shard) const {  // copies
    return view_.state->WantedCopies(shard.id, view_.also_draining);
  }

  // Node dead for good or removed, or disk failed or unknown: this copy must be replaced.
  bool IsLost(const Copy& copy) const;
  // Its node reports and its disk works.
  bool IsLive(const Copy& copy) const;
  bool IsDraining(const Copy& copy) const;
  std::string WhyDraining(const Copy& copy) const;
  // A voter that could lead at once.
  bool CouldLead(const ShardLayout& shard, const Copy& copy) const;
  bool AnyFailed() const { return !failed_.empty(); }
  // Its last moves were rolled back so recently that balance leaves it alone.
  bool RestsFromBalance(const ShardLayout& shard) const;
  // Of a shard whose last moves were rolled back: how many, why, and until when it rests.
  std::string WhyFailed(const ShardLayout& shard) const;
  // Every voter but `leaving` is live: a Seal names caught-up voters only.
  bool IsWholeWithout(const ShardLayout& shard, const Copy* leaving) const {
    return AwayVoter(shard, leaving) == nullptr;
  }
  // A voter but `leaving` that is not live; null: there is none.
  const Copy* AwayVoter(const ShardLayout& shard, const Copy* leaving) const;
  // What befell the disk or the node of a copy that is lost.
  std::string WhyLost(const Copy& copy) const;
  // Why a copy that does not answer is not replaced yet; empty: it answers, or it is lost.
  std::string WhyAwaited(const Copy& copy) const;
  // "its voter on node 3 does not answer".
  std::string WhyAway(const Copy& voter) const;
  // Other copies (not `leaving`) of the shard in the zone of that disk; unnamed zones never
  // collide.
  ZoneCollisions Collisions(const ShardLayout& shard, const Copy* leaving,
                            const DiskLoad& disk) const;
  // Empty if a copy of the shard may go to that disk while `leaving` goes away; else the rule.
  std::string_view Obstacle(const ShardLayout& shard, const Copy* leaving,
                            const DiskLoad& disk, Room room = Room::kNow) const;
  std::uint64_t LimitOf(const DiskLoad& disk, Room room) const;  // in bytes used
  // That rule in words and figures: "disk 3 of node 2 would be 91 % full, the limit is 85 %".
  std::string WhyNot(std::string_view rule, const ShardLayout& shard, const DiskLoad& disk,
                     Room room = Room::kNow) const;
  // "node 2", or "disk 1 of node 2" if it has several.
  std::string NameOf(const DiskLoad& disk) const;
  // What keeps the disk that comes nearest from taking a copy, if none can.
  std::string WhyNoTarget(const ShardLayout& shard, const Copy* leaving) const;
  // The best disk by zone, then by count, then by bytes; one to which the shard's last moves were
  // rolled back only if there is no other. kNoDisk if there is none, or none with fewer collisions
  // than `below`. A missing replica goes above the high mark if no disk has room below it.
  DiskIndex BestTarget(const ShardLayout& shard, const Copy* leaving,
                       std::optional<ZoneCollisions> below = {}) const;

  // Plans a move of copy `index` (none: a fill-up) to the disk. Nothing moves twice: a planned copy
  // is sent there instead, or stays where it is if that is the disk; and a copy that would take the
  // place of one that was to leave takes that one's way instead, which stays.
  void PlanMove(ShardLayout& shard, std::optional<std::size_t> index, DiskIndex to, MoveCause cause,
                std::string reason, Goal goal = Goal::kReplicas, Room room = Room::kNow);
  void PlanShedding(ShardLayout& shard, std::size_t index, MoveCause cause, std::string reason);
  void PlanPromotion(const ShardLayout& shard, const Copy& learner, const std::string& why,
                     Goal goal = Goal::kReplicas);
  // Asked before a reason is put into words: a shard is explained only a few times. False: it is
  // counted, and not said.
  bool MayReject(ShardId shard);
  void Reject(const ShardLayout& shard, NodeId from, NodeId to, std::string rule,
              std::string reason);
  // Takes what came to nothing out of the plan; nothing is planned after it.
  void DropIdleMoves();

  double Spread() const;

 private:
  // The most room that a new copy may take. Without `leaving`, it adds to the shard's copies.
  Room MostRoomFor(const Copy* leaving) const {
    return leaving == nullptr || IsLost(*leaving) ? Room::kForRepair : Room::kNow;
  }
  DiskIndex BestTargetWithin(Room room, const ShardLayout& shard, const Copy* leaving,
                             std::optional<ZoneCollisions> below) const;
  void AddDisks();
  void NoteFailedMoves();
  void AddShard(ShardId id, const ShardRecord& record);
  void ApplyMoveInFlight(ShardLayout& shard, const MoveRecord& move);
  void Put(ShardLayout& shard, Copy copy);
  void Take(ShardLayout& shard, std::size_t index);
  bool Return(ShardLayout& shard, std::size_t index, DiskIndex to);
  bool TakeItsWay(ShardLayout& shard, std::size_t index, DiskIndex to, const std::string& reason);
  Copy AtHome(const Copy& planned) const;
  // The copy, if any, is planned to leave that disk.
  bool IsHome(const Copy* copy, const DiskLoad& disk) const;
  PlannedMove& PlanLeaving(const ShardLayout& shard, const Copy& leaving, MoveCause cause,
                           std::string reason);

  const ClusterView& view_;
  Plan& plan_;
  std::vector<DiskLoad> disks_;
  std::map<Incarnation, DiskIndex> index_;
  std::map<NodeId, DiskIndex> first_disks_;
  std::vector<ShardLayout> shards_;
  double mean_count_ = 0;  // of a copy of a numbered shard
  std::map<ShardId, std::size_t> rejections_;
  std::map<ShardId, FailedMoves> failed_;
  std::set<std::size_t> idle_;  // entries of the plan that move nothing any more
};

}  // namespace decree::rebalance

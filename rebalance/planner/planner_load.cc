// Copies follow the load. Where a node leads too much and no voter of its shards could take one
// over and do better, a copy goes to a node that leads too little; the leadership follows it.
// Copies and bytes were evened out first, and stay so after each single move, whatever becomes of
// the next: the passes before this one would take back what unevens them. Where a disk is full in
// that sense, a copy without much load makes room first.
#include <algorithm>
#include <cmath>
#include <optional>
#include <tuple>
#include <utility>

#include "rebalance/planner/leader_preference.h"
#include "rebalance/planner/leading.h"
#include "rebalance/planner/planner_passes.h"

namespace decree::rebalance {
namespace {

constexpr std::size_t kNodesTried = 8;  // of the nodes that lead least
constexpr WallMs kNoWayBackMs = 600'000;

// A copy may go if nothing else of its shard is about to: one that is planned already goes there
// instead, or stays.
bool MayChange(const ShardLayout& shard, const Copy& copy) {
  return !shard.busy && std::none_of(shard.copies.begin(), shard.copies.end(), [&](const Copy& c) {
    return c.arriving || (c.planned && &c != &copy);
  });
}

class Spreader {
 public:
  Spreader(Layout& layout, Plan& plan)
      : layout_(layout), plan_(plan), leading_(layout, Leading::Measure::kLastingOps) {
    double weights = 0;
    for (DiskIndex i = 0; i < layout.disks().size(); ++i) {
      const DiskLoad& disk = layout.disks()[i];
      if (disk.open) disks_[disk.node].push_back(i);
      if (!disk.counted) continue;
      weights += disk.weight;
      copies_ += disk.count;
      bytes_ += static_cast<double>(disk.bytes);
    }
    copies_ /= std::max(weights, 1.0);
    bytes_ /= std::max(weights, 1.0);
    for (ShardLayout& shard : layout.shards()) {
      if (shard.numbered() && leading_.MayLead(shard.leader)) Count(shard);
    }
    for (const auto& [id, move] : layout.view().state->moves()) {
      const bool lately = move.finished_ms + kNoWayBackMs > layout.view().time_ms;
      if (move.stage != Stage::kDone || move.fills() || !lately) continue;
      left_[move.shard] = move.source.disk;
    }
    std::sort(hot_.begin(), hot_.end(), [&](const auto* a, const auto* b) {
      return std::pair(-leading_.Size(*a), a->id) < std::pair(-leading_.Size(*b), b->id);
    });
    Rank();
  }

  void Run(std::size_t limit) {
    if (leading_.Idle()) return;
    bool more = true;
    while (more) {
      more = false;
      for (ShardLayout* shard : hot_) {
        if (plan_.moves.size() >= limit) return;
        if (!leading_.Above(shard->leader) || !leading_.Matters(*shard)) continue;
        const std::vector<Way> ways = Find(*shard);
        if (ways.empty()) continue;
        plan_.load_is_uneven = true;
        if (!layout_.view().load_lasts) return HoldBack(ways.back());
        Go(ways);
        Rank();
        more = true;
      }
    }
  }

 private:
  struct Way {
    ShardLayout* shard = nullptr;
    std::size_t copy = 0;
    DiskIndex to = kNoDisk;
  };

  // Who will have a copy before long, and lead better than the leader, will lead; or whoever has
  // one, if the leader gives its own away.
  void Count(ShardLayout& shard) {
    const bool stays = std::any_of(shard.copies.begin(), shard.copies.end(),
                                   [&](const Copy& copy) { return copy.node == shard.leader; });
    const NodeId next = shard.copies.empty() ? NodeId{} : shard.copies.front().node;
    if (!stays && leading_.MayLead(next)) Lead(shard, next);
    for (const Copy& copy : shard.copies) {
      const bool comes = copy.planned || copy.arriving;
      if (!comes || !leading_.MayLead(copy.node) || !leading_.Improves(shard, copy.node)) continue;
      Lead(shard, copy.node);
      break;
    }
    if (!layout_.view().placed_leaders.contains(shard.id)) hot_.push_back(&shard);
  }
  void Lead(ShardLayout& shard, NodeId node) {
    leading_.HandOver(shard, node);
    shard.leader = node;
  }

  // The nodes that lead least, and the disks with the fewest and the most copies.
  void Rank() {
    std::vector<std::tuple<double, double, NodeId>> idle;
    for (const auto& [node, disks] : disks_) {
      idle.emplace_back(leading_.Level(node), Disk(disks.front()).CountLevel(), node);
      for (const DiskIndex i : disks) {
        if (emptiest_ == kNoDisk) emptiest_ = fullest_ = i;
        if (Disk(i).CountLevel() < Disk(emptiest_).CountLevel()) emptiest_ = i;
        if (Disk(i).CountLevel() > Disk(fullest_).CountLevel()) fullest_ = i;
      }
    }
    const std::size_t tried = std::min(idle.size(), kNodesTried);
    std::partial_sort(idle.begin(), idle.begin() + static_cast<std::ptrdiff_t>(tried), idle.end());
    least_.clear();
    for (std::size_t i = 0; i < tried; ++i) least_.push_back(std::get<NodeId>(idle[i]));
  }

  // The moves that bring the shard to a node which can lead it better: none, one, or two.
  std::vector<Way> Find(ShardLayout& shard) {
    for (const bool makes_room : {false, true}) {
      for (const NodeId node : least_) {
        if (!leading_.Improves(shard, node) || leading_.Above(node, leading_.Size(shard))) continue;
        if (RateLeader(layout_, shard, node).fit != LeaderFit::kPreferred) continue;
        for (const DiskIndex to : disks_[node]) {
          std::vector<Way> ways = FindTo(shard, to, makes_room);
          if (!ways.empty()) return ways;
        }
      }
    }
    return {};
  }
  // The leader's own copy goes only if no other can: it would have to hand over first.
  std::vector<Way> FindTo(ShardLayout& shard, DiskIndex to, bool makes_room) {
    using Rank = std::tuple<bool, double, std::size_t>;
    std::optional<Rank> best;
    std::vector<Way> ways;
    for (std::size_t i = 0; i < shard.copies.size(); ++i) {
      const Copy& copy = shard.copies[i];
      const auto left = left_.find(shard.id);
      if (left != left_.end() && left->second == Disk(to).id) continue;
      if (!MayMove(shard, copy, to)) continue;
      const Rank rank{copy.node == shard.leader, -Disk(copy.disk).CountLevel(), i};
      if (best && *best <= rank) continue;
      const std::optional<Way> room =
          makes_room ? FindRoom(shard, copy.disk, to) : std::optional(Way());
      if (!room || (!makes_room && !StaysEven(shard.bytes, copy.disk, to, {}))) continue;
      best = rank;
      ways.clear();
      if (makes_room) ways.push_back(*room);
      ways.push_back({&shard, i, to});
    }
    return ways;
  }
  // A copy without much load that moves first, so that the shard's copy can go to `to` from `from`:
  // off the one, or to the other.
  std::optional<Way> FindRoom(const ShardLayout& shard, DiskIndex from, DiskIndex to) {
    using Pair = std::pair<DiskIndex, DiskIndex>;
    for (const auto& [source, target] :
         {Pair(to, from), Pair(to, emptiest_), Pair(fullest_, from)}) {
      if (source == target) continue;
      if (const std::optional<Way> room = FindRoom(shard, {from, to}, source, target)) return room;
    }
    return std::nullopt;
  }
  std::optional<Way> FindRoom(const ShardLayout& shard, std::pair<DiskIndex, DiskIndex> way,
                              DiskIndex from, DiskIndex to) {
    std::optional<Way> best;
    const auto off = [&](const ShardLayout& other) {
      return std::abs(static_cast<double>(shard.bytes) - static_cast<double>(other.bytes));
    };
    for (const ShardId id : Disk(from).shards) {
      ShardLayout& other = layout_.Shard(id);
      if (leading_.Size(other) > leading_.Size(shard) / 4 ||
          (best && off(other) >= off(*best->shard)))
        continue;
      const std::size_t copy = other.CopyOn(from);
      if (!MayMove(other, other.copies[copy], to) || !StaysEven(other.bytes, from, to, {}))
        continue;
      if (!StaysEven(shard.bytes, way.first, way.second, {from, to, other.bytes})) continue;
      best = Way{&other, copy, to};
    }
    return best;
  }

  bool MayMove(const ShardLayout& shard, const Copy& copy, DiskIndex to) const {
    const DiskLoad& target = Disk(to);
    if (!copy.voter || !MayChange(shard, copy)) return false;
    if (!layout_.IsLive(copy) || !layout_.IsWholeWithout(shard, &copy)) return false;
    if (layout_.RestsFromBalance(shard) || shard.FailedAt(target.id)) return false;
    if (!layout_.Obstacle(shard, &copy, target).empty()) return false;
    const ZoneCollisions there = layout_.Collisions(shard, &copy, target);
    // In another zone that has a copy, it could lose its vote to a learner, and then not lead.
    const bool may_lose_vote = there.all > 0 && target.zone != Disk(copy.disk).zone &&
                               !std::ranges::all_of(shard.copies, &Copy::voter);
    return !may_lose_vote && there <= layout_.Collisions(shard, &copy, Disk(copy.disk));
  }
  struct Shift {  // a copy that has moved by then
    DiskIndex from = kNoDisk;
    DiskIndex to = kNoDisk;
    std::uint64_t bytes = 0;
  };
  struct Held {
    double weight = 1;
    double count = 0;
    double bytes = 0;
  };
  Held HeldBy(DiskIndex disk, const Shift& shift) const {
    const int more = (shift.to == disk) - (shift.from == disk);
    return {Disk(disk).weight, Disk(disk).count + more * CountOfCopy(shift.bytes),
            static_cast<double>(Disk(disk).bytes) + more * static_cast<double>(shift.bytes)};
  }
  // Whether balance would not take back the move of so many bytes.
  bool StaysEven(std::uint64_t size, DiskIndex from, DiskIndex to, const Shift& before) const {
    const auto bytes = static_cast<double>(size);
    const double one = std::max(bytes, static_cast<double>(kByteNoise));
    const Held s = HeldBy(from, before);
    const Held t = HeldBy(to, before);
    const double count = CountOfCopy(size);
    if (!IsFairCount(s.count - count, copies_ * s.weight)) return false;
    const bool better = (t.count + count) / t.weight <= s.count / s.weight &&
                        (t.bytes + bytes) / t.weight <= s.bytes / s.weight;
    return better || (IsFairCount(t.count + count, copies_ * t.weight) &&
                      IsFair(s.bytes - bytes, bytes_ * s.weight, one) &&
                      IsFair(t.bytes + bytes, bytes_ * t.weight, one));
  }
  bool IsFairCount(double count, double fair) const {
    return std::abs(count - fair) <= layout_.CountSlack(fair);
  }
  bool IsFair(double load, double fair, double one) const {
    return std::abs(load - fair) <= layout_.Slack(fair, one);
  }
  const DiskLoad& Disk(DiskIndex i) const { return layout_.disks()[i]; }
  std::string Reason(const ShardLayout& shard, DiskIndex to) const {
    return leading_.Reason(shard.leader, Disk(to).node) + "; this shard has " +
           leading_.Figure(leading_.Size(shard));
  }
  void HoldBack(const Way& way) {
    layout_.Reject(*way.shard, way.shard->copies[way.copy].node, Disk(way.to).node, "load_settles",
                   Reason(*way.shard, way.to) + "; a copy moves once that has lasted");
  }
  void Go(const std::vector<Way>& ways) {
    ShardLayout& shard = *ways.back().shard;
    if (ways.size() > 1) {
      const Way& room = ways.front();
      layout_.PlanMove(
          *room.shard, room.copy, room.to, MoveCause::kBalance,
          "it makes room for shard " + ToString(shard.id) + ", which follows the load");
    }
    const Way& way = ways.back();
    layout_.PlanMove(shard, way.copy, way.to, MoveCause::kBalance, Reason(shard, way.to));
    Lead(shard, Disk(way.to).node);
  }

  Layout& layout_;
  Plan& plan_;
  Leading leading_;
  double copies_ = 0;  // a fair level: copies per weight
  double bytes_ = 0;   // and bytes
  std::map<NodeId, std::vector<DiskIndex>> disks_;
  std::vector<NodeId> least_;
  DiskIndex emptiest_ = kNoDisk;
  DiskIndex fullest_ = kNoDisk;
  // Where a copy was before the last move of its shard: load takes none back there.
  std::map<ShardId, Incarnation> left_;
  std::vector<ShardLayout*> hot_;  // those with the most operations first
};

}  // namespace

// What leaders can even out comes first, and is looked at again when they have handed over.
void PlanLoads(Layout& layout, Plan& plan, std::size_t limit) {
  const bool by_leaders = std::any_of(
      plan.transfers.begin(), plan.transfers.end(),
      [](const PlannedTransfer& transfer) { return transfer.cause == TransferCause::kLoad; });
  if (!by_leaders) Spreader(layout, plan).Run(limit);
}

}  // namespace decree::rebalance

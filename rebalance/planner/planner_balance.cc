// The mean rule. Moving a copy from a disk to one whose load afterwards is still below the source's
// load before makes the list of loads, sorted downwards, smaller: so the passes end, and never undo
// each other.
#include <algorithm>
#include <cmath>
#include <numeric>
#include <set>
#include <tuple>
#include <utility>

#include "kv/base/c_locale.h"
#include "kv/base/mark.h"
#include "rebalance/planner/planner_passes.h"

namespace decree::rebalance {
namespace {

std::string OneDecimal(double value) { return FormatDecimal(value, 1); }

enum class Measure { kCount, kBytes };

class Balancer {
 public:
  Balancer(Layout& layout, Measure measure) : layout_(layout), measure_(measure) {
    double weights = 0;
    for (DiskIndex i = 0; i < layout_.disks().size(); ++i) {
      const DiskLoad& disk = layout_.disks()[i];
      if (!disk.counted) continue;
      order_.push_back(i);
      weights += disk.weight;
      copies_ += disk.count;
      mean_ += Load(disk);
    }
    if (weights == 0) return;
    mean_ /= weights;
    copies_ /= weights;
  }

  // Plans the next move; false: nothing is left to do. A shard goes to a disk to which its last
  // moves were rolled back only if there is nothing else to do: another of them may do better.
  bool Step() {
    std::sort(order_.begin(), order_.end(), [&](DiskIndex a, DiskIndex b) {
      return std::tuple(Level(a), a) < std::tuple(Level(b), b);
    });
    if (StepTo(false)) return true;
    // Moves since then may have made a way: only a pass that skipped nothing says that it is done.
    if (!std::exchange(hopeless_, {}).empty() && StepTo(false)) return true;
    return layout_.AnyFailed() && StepTo(true);
  }

  // Why the pairs that are still uneven stay so.
  void Explain() {
    for (auto source = order_.rbegin(); source != order_.rend(); ++source) {
      for (const DiskIndex target : order_) {
        if (Level(target) >= Level(*source)) break;
        if (WorthLooking(*source, target)) ExplainPair(*source, target);
      }
    }
  }

 private:
  bool StepTo(bool where_it_failed) {
    for (auto source = order_.rbegin(); source != order_.rend(); ++source) {
      for (const DiskIndex target : order_) {
        if (Level(target) >= Level(*source)) break;
        if (!WorthLooking(*source, target)) continue;
        if (!where_it_failed && hopeless_.contains({*source, target})) continue;
        if (TryMove(*source, target, where_it_failed)) return true;
        if (!where_it_failed) hopeless_.insert({*source, target});
      }
    }
    return false;
  }
  const DiskLoad& Disk(DiskIndex i) const { return layout_.disks()[i]; }
  double Level(DiskIndex i) const {
    return measure_ == Measure::kCount ? Disk(i).CountLevel() : Disk(i).ByteLevel();
  }
  double Threshold(const DiskLoad& disk, double one_shard) const {
    if (measure_ == Measure::kCount) return layout_.CountSlack(mean_ * disk.weight);
    return layout_.Slack(mean_ * disk.weight, one_shard);
  }
  double Load(const DiskLoad& disk) const {
    return measure_ == Measure::kCount ? disk.count : static_cast<double>(disk.bytes);
  }
  // Source above or target below the mean by more than the threshold.
  bool Uneven(const DiskLoad& source, const DiskLoad& target, double one_shard) const {
    return Load(source) - mean_ * source.weight > Threshold(source, one_shard) ||
           mean_ * target.weight - Load(target) > Threshold(target, one_shard);
  }
  bool WorthLooking(DiskIndex s, DiskIndex t) const {
    if (!Disk(t).open) return false;
    return Uneven(Disk(s), Disk(t), static_cast<double>(kByteNoise));
  }
  // Would the move of this shard's copy make things better, and nothing worse?
  bool Improves(const DiskLoad& source, const DiskLoad& target, const ShardLayout& shard) const {
    // A large copy must gain about half of its size to be worth copying.
    const double after = target.CountLevel(shard.count() + (shard.count() - 1) / 2);
    if (measure_ == Measure::kCount) return after < source.CountLevel();
    const auto noise = static_cast<double>(kByteNoise);
    if (source.ByteLevel() - target.ByteLevel() <= noise) return false;
    const double size = std::max(static_cast<double>(shard.bytes), noise);
    return shard.bytes > 0 && Uneven(source, target, size) &&
           target.ByteLevel(shard.bytes) < source.ByteLevel() && after <= source.CountLevel() &&
           MayGiveOne(source, shard);
  }
  // With one copy fewer it has no fewer than the pass by count would have filled up again.
  bool MayGiveOne(const DiskLoad& disk, const ShardLayout& shard) const {
    const double fair = copies_ * disk.weight;
    return fair - (disk.count - shard.count()) <= layout_.CountSlack(fair);
  }
  std::string_view Obstacle(const ShardLayout& shard, const Copy& copy,
                            const DiskLoad& target) const {
    if (shard.busy) return "in_flight";
    if (layout_.RestsFromBalance(shard)) {
      return shard.FailedAt(target.id) ? "failed_before" : "resting";
    }
    if (!layout_.IsLive(copy)) return "not_live";
    if (!layout_.IsWholeWithout(shard, &copy)) return "not_whole";
    if (copy.planned && Vacated(shard, copy, target)) return "in_flight";
    const std::string_view obstacle = layout_.Obstacle(shard, &copy, target);
    if (!obstacle.empty()) return obstacle;
    const ZoneCollisions now = layout_.Collisions(shard, &copy, Disk(copy.disk));
    if (layout_.Collisions(shard, &copy, target) > now) return "zone";
    return Improves(Disk(copy.disk), target, shard) ? "" : "not_better";
  }
  // A planned copy may be sent elsewhere instead, or home, but not to a node that another planned
  // move of the shard must leave first: moves run in the order of the plan.
  bool Vacated(const ShardLayout& shard, const Copy& planned, const DiskLoad& target) const {
    return std::any_of(shard.copies.begin(), shard.copies.end(), [&](const Copy& copy) {
      const bool another = copy.planned && &copy != &planned;
      return another && layout_.planned()[*copy.planned].from == target.node;
    });
  }

  bool TryMove(DiskIndex s, DiskIndex t, bool where_it_failed) {
    using Rank = std::tuple<bool, double, ShardId>;
    std::optional<Rank> best;
    const double gap = (Disk(s).ByteLevel() - Disk(t).ByteLevel()) / 2;
    for (const ShardId id : Disk(s).shards) {
      const ShardLayout& shard = layout_.Shard(id);
      const Copy& copy = shard.copies[shard.CopyOn(s)];
      if (shard.FailedAt(Disk(t).id) != where_it_failed) continue;
      if (!Obstacle(shard, copy, Disk(t)).empty()) continue;
      // A leader's copy needs a transfer first: rather another; then the one that evens bytes best.
      const double off = std::abs(gap - static_cast<double>(shard.bytes));
      const Rank rank{shard.leader == Disk(s).node, off, id};
      if (!best || rank < *best) best = rank;
    }
    if (!best) return false;
    SOMETIMES(plan_balance);
    ShardLayout& shard = layout_.Shard(std::get<ShardId>(*best));
    layout_.PlanMove(shard, shard.CopyOn(s), t, MoveCause::kBalance, Reason(s, t));
    return true;
  }

  std::string Reason(DiskIndex s, DiskIndex t) const {
    const bool count = measure_ == Measure::kCount;
    const double unit = count ? 1 : 1 << 20;
    const auto text = [&](DiskIndex i) {
      return layout_.NameOf(Disk(i)) + " has " + OneDecimal(Load(Disk(i)) / unit) + " of a fair " +
             OneDecimal(mean_ * Disk(i).weight / unit);
    };
    const bool by_size = count && layout_.HasLargeShards();
    return text(s) + (count ? " copies, " : " MiB, ") + text(t) +
           (by_size ? "; a large replica counts once per GiB" : "");
  }

  void ExplainPair(DiskIndex s, DiskIndex t) {
    for (const ShardId id : Disk(s).shards) {
      if (!layout_.MayReject(id)) continue;
      const ShardLayout& shard = layout_.Shard(id);
      const Copy& copy = shard.copies[shard.CopyOn(s)];
      const std::string_view rule = Obstacle(shard, copy, Disk(t));
      layout_.Reject(shard, Disk(s).node, Disk(t).node, std::string(rule),
                     Reason(s, t) + "; " + WhyNot(rule, shard, copy, Disk(t)));
    }
  }
  std::string WhyNot(std::string_view rule, const ShardLayout& shard, const Copy& copy,
                     const DiskLoad& target) const {
    if (rule == "in_flight") return "another move of the shard comes first";
    if (rule == "failed_before" || rule == "resting") return layout_.WhyFailed(shard);
    if (rule == "not_live") return "its copy on node " + ToString(copy.node) + " does not answer";
    if (rule == "not_whole") return layout_.WhyAway(*layout_.AwayVoter(shard, &copy));
    if (rule == "zone") return "zone " + target.zone + " has a copy already";
    if (rule != "not_better") return layout_.WhyNot(rule, shard, target);
    return "its " + OneDecimal(static_cast<double>(shard.bytes) / (1 << 20)) +
           " MiB would make nothing more even";
  }

  Layout& layout_;
  Measure measure_;
  std::vector<DiskIndex> order_;
  std::set<std::pair<DiskIndex, DiskIndex>> hopeless_;  // nothing could go from one to the other
  double mean_ = 0;                                     // a fair level: load per weight
  double copies_ = 0;                                   // and copies per weight
};

void EvenOut(Layout& layout, Plan& plan, std::size_t limit, Measure measure) {
  Balancer balancer(layout, measure);
  while (plan.moves.size() < limit && balancer.Step()) {
  }
  if (plan.moves.size() < limit) balancer.Explain();
}

// Shards that balance would have moved to a disk, were it not for their last moves there.
void ExplainFailedTargets(Layout& layout) {
  if (!layout.AnyFailed()) return;
  std::set<Incarnation> receives;
  std::set<ShardId> moved;
  for (const PlannedMove& move : layout.planned()) {
    if (move.start.cause != MoveCause::kBalance) continue;
    receives.insert(move.start.to_disk);
    moved.insert(move.start.shard);
  }
  for (const ShardLayout& shard : layout.shards()) {
    for (const DiskLoad& disk : layout.disks()) {
      if (!disk.open || !shard.FailedAt(disk.id)) continue;
      const bool holds = std::any_of(shard.copies.begin(), shard.copies.end(),
                                     [&](const Copy& copy) { return copy.node == disk.node; });
      if (holds || !(moved.contains(shard.id) || receives.contains(disk.id))) continue;
      layout.Reject(shard, NodeId{}, disk.node, "failed_before", layout.WhyFailed(shard));
    }
  }
}

}  // namespace

void PlanBalance(Layout& layout, Plan& plan, std::size_t limit) {
  EvenOut(layout, plan, limit, Measure::kCount);
  EvenOut(layout, plan, limit, Measure::kBytes);
  ExplainFailedTargets(layout);
}

}  // namespace decree::rebalance

// How full the disks are, and how evenly they hold replicas and bytes. These goals take the most
// uneven pair of disks, and the cheapest remedy for it.
#include <cmath>

#include "kv/base/c_locale.h"
#include "kv/base/mark.h"
#include "rebalance/planner/goals/goals.h"
#include "rebalance/planner/goals/uneven_pairs.h"

namespace decree::rebalance {
namespace {

constexpr double kNoiseMebibytes = 32;

// The nodes that want all shards balance among themselves, and so do the others.
bool AreInOnePool(const DiskModel& a, const DiskModel& b) {
  return a.node->all_shards == b.node->all_shards;
}

// `slack` is a function of a disk's fair share and of the mean size of a replica.
template <class Slack>
Distribution MeasureDisks(const PlanModel& model, double DiskModel::* quantity, Slack slack) {
  struct Pool {
    double weights = 0;
    double sum = 0;
    double replicas = 0;
  };
  std::map<bool, Pool> pools;
  for (const DiskModel& disk : model.disks()) {
    if (!disk.has_share()) continue;
    Pool& pool = pools[disk.node->all_shards];
    pool.weights += disk.weight;
    pool.sum += disk.*quantity;
    pool.replicas += static_cast<double>(disk.replicas);
  }
  Distribution spread{std::vector<Distribution::Bin>(model.disks().size())};
  for (const DiskModel& disk : model.disks()) {
    if (!disk.has_share()) continue;
    const Pool& pool = pools[disk.node->all_shards];
    const double fair = pool.sum / pool.weights * disk.weight;
    spread.bins[disk.index] = {disk.weight, disk.*quantity, fair,
                               slack(fair, pool.sum / std::max(pool.replicas, 1.0))};
  }
  return spread;
}

// The slack is wider than for counts, so that shards of about equal size go by count alone.
Distribution MeasureBytes(const PlanModel& model) {
  return MeasureDisks(model, &DiskModel::mebibytes, [&](double fair, double mean) {
    return model.Slack(fair, 0) + std::max(kNoiseMebibytes, mean);
  });
}

class DiskGoal : public PlanGoal {
 public:
  enum class Remedy : std::uint8_t {
    kMove,
    kRetry,      // a move to a disk at which the shard's last moves failed, or that it just left
    kLaterMove,  // a move into room that other moves are about to free
    kSwap,
  };

  // The remedies are its passes, the cheapest first.
  DiskGoal(const PlanModel& model, Traits traits, std::vector<Remedy> remedies)
      : PlanGoal(model, traits), remedies_(std::move(remedies)) {
    if (!for_space() && !model.AnyMoveFailed()) std::erase(remedies_, Remedy::kRetry);
  }

  bool BeginPass(std::size_t pass) final {
    if (pass >= remedies_.size()) return false;
    remedy_ = remedies_[pass];
    pairs_.emplace(spread_, model_.view().search_round);
    return true;
  }
  void Propose(Candidates& candidates) final {
    if (remedy_ == Remedy::kSwap && candidates.budget.steps < 2) return;
    pairs_->Propose(candidates, [&](std::size_t from, std::size_t to) {
      const DiskModel& target = model_.disks()[to];
      if (!MayRelieve(model_.disks()[from], target)) return;
      if (remedy_ == Remedy::kSwap) return OfferSwap(model_.disks()[from], target, candidates);
      OfferMoves(model_.disks()[from], target, candidates);
    });
  }
  Decision Decide(const PlanAction& action, const Step& step) const override {
    SOMETIMES(plan_balance);
    const Step& main = action.steps().back();
    Decision decision{Reason(*main.from, main.to), traits().name};
    if (&step != &main)
      decision.reason += "; it makes room for the larger shard " + ToString(main.shard->id);
    return decision;
  }
  void Explain(Candidates& candidates, Rejections& rejections) const override {
    const UnevenPairs pairs(spread_, 0);
    for (auto from = pairs.order().rbegin(); from != pairs.order().rend(); ++from)
      ExplainDisk(pairs, model_.disks()[*from], candidates, rejections);
  }

 protected:
  virtual double SizeOf(const ShardModel& shard) const = 0;
  // Whether shifting this amount gains more than the noise.
  virtual bool Improves(const DiskModel& from, const DiskModel& to, double amount) const = 0;
  virtual Candidates::Rank RankOf(const Step& step) const = 0;
  virtual std::string Reason(const DiskModel& from, const DiskModel* to) const = 0;
  // After so many flawless candidates among these shards, the best will do.
  virtual std::size_t EnoughCandidates(std::size_t /*shards*/) const { return SIZE_MAX; }

  // Moving a leader's replica costs a transfer.
  static double Leads(const Step& step) { return step.shard->leader == step.from->node ? 1 : 0; }
  // How far the shard is from the size that would make the bytes of the two disks equal.
  static double ByteGap(const Step& step) {
    const double gap =
        step.from->mebibytes / step.from->weight - step.to->mebibytes / step.to->weight;
    return std::abs(gap / 2 - step.shard->mebibytes);
  }
  std::string WhyUneven(const DiskModel& from, const DiskModel& to, const char* unit) const {
    const auto figures = [&](const DiskModel& disk) {
      const Distribution::Bin& bin = spread_.bins[disk.index];
      return NameOf(disk) + " has " + FormatDecimal(std::max(bin.value, 0.0), 1) + " of a fair " +
             FormatDecimal(bin.fair, 1);
    };
    return figures(from) + " " + unit + ", " + figures(to);
  }

 private:
  bool for_space() const { return traits().name == Goal::kSpace; }
  bool MayRelieve(const DiskModel& from, const DiskModel& to) const {
    return to.open() && (for_space() || AreInOnePool(from, to));
  }
  std::span<const ShardModel* const> ShardsOn(const DiskModel& disk) const {
    return std::span(disk.shards).first(for_space() ? disk.shards.size() : disk.replicas);
  }
  void AddShifts(const Step& step, Shifts& shifts) const final {
    if (step.kind == Step::Kind::kMove) shifts.Move(step.from, step.to, SizeOf(*step.shard));
  }

  void OfferMoves(const DiskModel& from, const DiskModel& to, Candidates& candidates) const {
    const Room room = remedy_ == Remedy::kLaterMove ? Room::kAfterDepartures : Room::kNow;
    if (room == Room::kAfterDepartures && to.leaving == 0) return;
    const auto shards = ShardsOn(from);
    std::size_t& effort = candidates.budget.effort;
    std::size_t wanted = EnoughCandidates(shards.size());
    // Each sample begins elsewhere, or it would pass more and more shards that have moved already.
    const std::size_t first = wanted < shards.size() ? effort : 0;
    for (std::size_t i = 0; i < shards.size() && wanted > 0; ++i, ++effort) {
      const ShardModel& shard = *shards[(first + i) % shards.size()];
      if (!Improves(from, to, SizeOf(shard))) continue;
      // The first half of a swap must not take back the room that it made for the second.
      const bool retries = shard.FailedAt(to) || (for_space() && shard.recently_left == to.id);
      if (room == Room::kNow && retries != (remedy_ == Remedy::kRetry)) continue;
      effort += kEffortOfOffer;
      const Step step{&shard, &from, &to, Step::Kind::kMove, room};
      candidates.Offer(step, RankOf(step));
      if (candidates.best() && candidates.best_rank()[0] == 0) --wanted;
    }
  }

  // A large replica and a smaller one change places. The smaller one goes first, which makes the
  // room.
  void OfferSwap(const DiskModel& from, const DiskModel& to, Candidates& candidates) const {
    const double min_ratio = for_space() ? 1.25 : 2;  // below this, the copying is not worth it
    const auto size = [this](const ShardModel* shard) { return SizeOf(*shard); };
    std::size_t& effort = candidates.budget.effort;
    effort += 1 + (from.shards.size() + to.shards.size()) / 2;
    if (ShardsOn(from).empty() || ShardsOn(to).empty() || to.on_probation) return;
    if (size(std::ranges::max(ShardsOn(from), {}, size)) <
        min_ratio * size(std::ranges::min(ShardsOn(to), {}, size)))
      return;
    std::vector<Step> smaller;
    for (const ShardModel* shard : ShardsOn(to)) {
      const Step step{shard, &to, &from, Step::Kind::kMove,
                      for_space() ? Room::kForSwap : Room::kNow};
      effort += kEffortOfOffer;
      if (!candidates.Check(step)) smaller.push_back(step);
    }
    if (smaller.empty()) return;
    effort += 3 * (from.shards.size() + smaller.size());  // for sorting
    std::ranges::sort(smaller, {},
                      [&](const Step& s) { return std::pair(size(s.shard), s.shard); });
    std::vector<const ShardModel*> larger(ShardsOn(from).begin(), ShardsOn(from).end());
    std::ranges::sort(larger, {},
                      [&](const auto* shard) { return std::pair(-size(shard), shard); });
    for (const ShardModel* large : larger) {
      // A shard's size is that of its largest replica, so the smaller one may free less.
      const auto after = [&](const Step& small) {
        const Room room = for_space() ? Room::kAfterDepartures : Room::kNow;
        effort += kEffortOfOffer;
        return Step{large, &from, &to, {}, room, small.shard->space - small.shard->space / 6};
      };
      if (candidates.Check(after(smaller.back()))) continue;
      for (const Step& small : smaller) {
        if (size(large) < min_ratio * size(small.shard)) break;
        ++effort;
        if (!Improves(from, to, size(large) - size(small.shard))) continue;
        candidates.Offer({small, after(small)});
        if (candidates.best()) return;
      }
    }
  }

  void ExplainDisk(const UnevenPairs& pairs, const DiskModel& from, Candidates& candidates,
                   Rejections& rejections) const {
    std::size_t targets = 0;
    for (const std::size_t index : pairs.order()) {
      const DiskModel& to = model_.disks()[index];
      if (!pairs.IsUneven(from.index, index) || !MayRelieve(from, to)) continue;
      if (++targets > model_.view().reasons_a_shard) break;
      const std::string reason = Reason(from, &to);
      for (const ShardModel* shard : ShardsOn(from)) {
        if (rejections.Wants(*shard))
          ExplainStep({shard, &from, &to}, reason, candidates, rejections);
      }
    }
    if (targets > 0 || !for_space() || !spread_.Above(from.index)) return;
    for (const ShardModel* shard : ShardsOn(from)) {
      rejections.Add(*shard, from.node->id, {}, Refusal::kNoTarget,
                     Reason(from, nullptr) + "; no disk has more room, so add one");
    }
  }
  void ExplainStep(const Step& step, const std::string& reason, Candidates& candidates,
                   Rejections& rejections) const {
    if (const auto refusal = candidates.Check(step)) return rejections.Add(step, *refusal, reason);
    const auto reject = [&](Refusal refusal, const std::string& why) {
      rejections.Add(*step.shard, step.from->node->id, step.to->node->id, refusal,
                     reason + "; " + why);
    };
    const PlanGoal* objector = candidates.Objector(step);
    if (!objector && candidates.budget.exhausted)
      return reject(Refusal::kInTurn, "a later plan will consider it");
    if (objector && Improves(*step.from, *step.to, SizeOf(*step.shard)))
      return reject(Refusal::kNotBetter, objector->Objection());
    reject(Refusal::kNotBetter,
           "its " + FormatDecimal(step.shard->mebibytes, 1) + " MiB would make nothing more even");
  }

  std::vector<Remedy> remedies_;
  Remedy remedy_ = Remedy::kMove;
  std::optional<UnevenPairs> pairs_;
};

using enum DiskGoal::Remedy;

// No disk is above the high mark while another has room. Other programs' files count too.
class SpaceGoal : public DiskGoal {
 public:
  explicit SpaceGoal(const PlanModel& model)
      : DiskGoal(model, {Goal::kSpace, Urgency::kSpace}, {kMove, kRetry, kLaterMove, kSwap}) {
    spread_ = {std::vector<Distribution::Bin>(model.disks().size()), /*has_floor=*/false};
    for (const DiskModel& disk : model.disks()) {
      if (!disk.has_share()) continue;
      const std::uint64_t used =
          std::min(disk.used - disk.arriving + disk.vitals.reserved_bytes, disk.capacity);
      spread_.bins[disk.index] = {static_cast<double>(disk.capacity),
                                  static_cast<double>(used - std::min(used, disk.leaving)),
                                  static_cast<double>(HighMark(disk))};
    }
  }

 private:
  std::uint64_t HighMark(const DiskModel& disk) const {
    return DiskLimits(model_.settings(), disk.capacity).HighMark();
  }
  // Even an empty replica has to leave a disk that is filling up.
  double SizeOf(const ShardModel& shard) const override {
    return std::max(1.0, static_cast<double>(shard.space));
  }
  bool Improves(const DiskModel& from, const DiskModel& to, double amount) const override {
    return spread_.Above(from.index) && !spread_.Above(to.index, amount);
  }
  // The smallest that is enough, or else the largest.
  Candidates::Rank RankOf(const Step& step) const override {
    const double size = SizeOf(*step.shard);
    const bool enough = step.shard->numbered() && !spread_.Above(step.from->index, -size);
    return {enough ? 0.0 : 1.0, enough ? size : -size, Leads(step)};
  }
  std::string Reason(const DiskModel& from, const DiskModel* /*to*/) const override {
    return NameOf(from) + " is " + FormatDecimal(100 * spread_.Level(from.index), 1) +
           " % full, above the high mark of " + DescribeDiskUse(HighMark(from), from.capacity);
  }
};

// The number of replicas is near its mean.
class ReplicaCountGoal : public DiskGoal {
 public:
  explicit ReplicaCountGoal(const PlanModel& model) : DiskGoal(model, {}, {kMove, kRetry}) {
    spread_ = MeasureReplicaCounts(model);
    if (std::ranges::none_of(model.shards(), [](const auto& shard) { return shard.count > 1; }))
      return;
    weighting_ = model.view().planned_shards > 0 ? "; counted after the coming splits"
                                                 : "; a large replica counts once per GiB";
  }

  std::string Objection() const override {
    return "the replica counts would be uneven, and no swap helps";
  }
  // If the move overshoots, a part would have to come back after the splits.
  Decision Decide(const PlanAction& action, const Step& step) const override {
    Decision decision = DiskGoal::Decide(action, step);
    const Distribution::Bin& target = spread_.bins[step.to->index];
    decision.fills_new_disk = target.value < 0.75 * target.fair &&
                              !spread_.Below(step.from->index, -step.shard->count) &&
                              !spread_.Above(step.to->index, step.shard->count);
    return decision;
  }

 private:
  double SizeOf(const ShardModel& shard) const override { return shard.count; }
  // A large replica must gain half of its size to be worth copying.
  bool Improves(const DiskModel& from, const DiskModel& to, double amount) const override {
    return spread_.Evens(from.index, to.index, amount, (amount - 1) / 2);
  }
  Candidates::Rank RankOf(const Step& step) const override {
    return {bytes_.Harm(ByteShifts(step)), Leads(step), ByteGap(step)};
  }
  std::string Reason(const DiskModel& from, const DiskModel* to) const override {
    return WhyUneven(from, *to, "copies") + weighting_;
  }
  std::size_t EnoughCandidates(std::size_t shards) const override {
    constexpr std::size_t kSample = 16;
    return shards > 6 * kSample ? kSample : SIZE_MAX;
  }
  void Track(const PlanAction& action) override {
    for (const Step& step : action.steps()) bytes_.Apply(ByteShifts(step));
  }
  static Shifts ByteShifts(const Step& step) {
    Shifts shifts;
    if (step.kind == Step::Kind::kMove) shifts.Move(step.from, step.to, step.shard->mebibytes);
    return shifts;
  }

  Distribution bytes_ = MeasureBytes(model_);  // to break ties
  const char* weighting_ = "";
};

// The bytes of the replicas are near their mean.
class BytesGoal : public DiskGoal {
 public:
  explicit BytesGoal(const PlanModel& model) : DiskGoal(model, {}, {kMove, kRetry, kSwap}) {
    spread_ = MeasureBytes(model);
  }

  // As the last goal that moves replicas, it also names the shards that balance would have moved
  // to a disk, were it not for their last moves there.
  void Explain(Candidates& candidates, Rejections& rejections) const override {
    DiskGoal::Explain(candidates, rejections);
    if (!model_.AnyMoveFailed()) return;
    std::set<Incarnation> receives;
    std::set<ShardId> moves;
    for (const PlannedMove& move : model_.Difference().moves) {
      if (move.start.cause != MoveCause::kBalance) continue;
      receives.insert(move.start.to_disk);
      moves.insert(move.start.shard);
    }
    for (const ShardModel& shard : model_.shards()) {
      for (const DiskModel& disk : model_.disks()) {
        if (!shard.FailedAt(disk) || !disk.open() || shard.On(*disk.node)) continue;
        if (moves.contains(shard.id) || receives.contains(disk.id))
          rejections.Add({&shard, nullptr, &disk}, Refusal::kFailedBefore, "");
      }
    }
  }

 private:
  double SizeOf(const ShardModel& shard) const override { return shard.mebibytes; }
  bool Improves(const DiskModel& from, const DiskModel& to, double amount) const override {
    const double slack = std::min(spread_.bins[from.index].slack, spread_.bins[to.index].slack);
    return amount >= kNoiseMebibytes / 8 &&
           spread_.Evens(from.index, to.index, amount, std::max(amount / 2, slack - amount));
  }
  Candidates::Rank RankOf(const Step& step) const override {
    return {0, Leads(step), ByteGap(step)};
  }
  std::string Reason(const DiskModel& from, const DiskModel* to) const override {
    return WhyUneven(from, *to, "MiB");
  }
};

}  // namespace

// The slack is an average replica, unless that is a large part of a disk's share.
Distribution MeasureReplicaCounts(const PlanModel& model) {
  double mean = 0;
  for (const ShardModel& shard : model.shards()) mean += shard.count;
  mean = std::max(1.0, mean / static_cast<double>(model.shards().size() - 1));
  return MeasureDisks(model, &DiskModel::count, [&](double fair, double /*mean*/) {
    return model.Slack(fair, std::clamp(fair / 4, 1.0, mean));
  });
}

std::unique_ptr<PlanGoal> MakeSpaceGoal(const PlanModel& model) {
  return std::make_unique<SpaceGoal>(model);
}
std::unique_ptr<PlanGoal> MakeReplicaCountGoal(const PlanModel& model) {
  return std::make_unique<ReplicaCountGoal>(model);
}
std::unique_ptr<PlanGoal> MakeBytesGoal(const PlanModel& model) {
  return std::make_unique<BytesGoal>(model);
}

}  // namespace decree::rebalance

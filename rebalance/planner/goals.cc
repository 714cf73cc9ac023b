#include "rebalance/planner/goals.h"

#include <cmath>

#include "kv/base/c_locale.h"
#include "kv/base/check.h"
#include "rebalance/planner/leader_preference.h"

namespace decree::rebalance {
namespace {

constexpr double kByteNoise = 32 << 20;
constexpr double kOpsNoise = 100;
constexpr double kLoadThresholds = 4;  // rates fluctuate more than sizes
constexpr double kLightLoad = 0.5;

bool IsOfNodes(Metric metric) {
  return metric == Metric::kLoad || metric == Metric::kRate || metric == Metric::kLeaderCount;
}

// Nodes that vote in shards and should lead none of them.
std::vector<bool> AvoidedEverywhere(Layout& layout) {
  std::vector<bool> avoided(layout.disks().size());
  std::vector<bool> fit = avoided;
  for (const ShardLayout& shard : layout.shards()) {
    for (const Copy& copy : shard.copies) {
      if (!shard.numbered() || !copy.voter || copy.disk == kNoDisk) continue;
      const DiskIndex node = layout.disks()[copy.disk].first;
      if (fit[node]) continue;
      fit[node] = RateLeader(layout, shard, copy.node).fit != LeaderFit::kAvoided;
      avoided[node] = !fit[node];
    }
  }
  return avoided;
}

}  // namespace

Goals::Goals(Layout& layout, Mode mode) : layout_(layout), mode_(mode) {
  for (Distribution& metric : metrics_) metric.bins.resize(layout.disks().size());
  Mutable(Metric::kSpace).has_floor = false;
  Mutable(Metric::kLoad).has_floor = mode == Mode::kTransfers;
  double present = 0;
  double lasting = 0;
  for (const ShardLayout& shard : layout.shards()) {
    leaders_.push_back(layout.FirstDiskOf(shard.leader));
    present += SizeOf(Metric::kRate, shard);
    lasting += SizeOf(Metric::kLoad, shard);
  }
  // A load that has just begun counts in full, although its average is still low.
  if (mode == Mode::kTransfers && lasting > 0) load_scale_ = present / lasting;
  MeasureDisks();
  MeasureNodes();
  if (mode == Mode::kMoves) ExpectLeaders();
}

double Goals::SizeOf(Metric metric, const ShardLayout& shard) const {
  // Even an empty replica has to leave a disk that is filling up.
  if (metric == Metric::kSpace) return std::max(1.0, static_cast<double>(shard.space));
  if (!shard.numbered()) return 0;
  switch (metric) {
    case Metric::kLoad:
      return shard.lasting_ops * load_scale_;
    case Metric::kRate:
      return shard.ops;
    case Metric::kReplicas:
      return shard.count();
    case Metric::kBytes:
      return static_cast<double>(shard.bytes);
    default:
      return 1;
  }
}

double Goals::ReplicaWork(const ShardLayout& shard) const {
  return layout_.view().node_speeds.empty() ? 0 : shard.lasting_writes * load_scale_;
}

bool Goals::IsOverloadedByReplicas(DiskIndex node) const {
  const Distribution::Bin& bin = Of(Metric::kLoad).bins[node];
  return replica_work_[node] > bin.fair + bin.slack;
}

bool Goals::LeadsItsShare(DiskIndex node) const {
  const Distribution::Bin& bin = Of(Metric::kLoad).bins[node];
  return bin.value - replica_work_[node] >= led_per_speed_ * bin.weight;
}

// A disk's share of the data follows its capacity.
void Goals::MeasureDisks() {
  double weights = 0;
  double count = 0;
  double bytes = 0;
  double replicas = 0;
  for (const DiskLoad& disk : layout_.disks()) {
    if (!disk.counted) continue;
    weights += disk.weight;
    count += disk.count;
    bytes += static_cast<double>(disk.bytes);
    replicas += static_cast<double>(disk.shards.size());
  }
  for (DiskIndex i = 0; i < layout_.disks().size(); ++i) {
    const DiskLoad& disk = layout_.disks()[i];
    if (!disk.counted) continue;
    const double fair_count = count / weights * disk.weight;
    const double fair_bytes = bytes / weights * disk.weight;
    Mutable(Metric::kReplicas).bins[i] = {disk.weight, disk.count, fair_count,
                                          layout_.CountSlack(fair_count)};
    // Wider than for counts, so that shards of about equal size are balanced by count alone.
    const double noise = std::max(kByteNoise, bytes / std::max(replicas, 1.0));
    Mutable(Metric::kBytes).bins[i] = {disk.weight, static_cast<double>(disk.bytes), fair_bytes,
                                       layout_.Slack(fair_bytes, 0) + noise};
    const std::uint64_t used =
        std::min(disk.used - disk.arriving + disk.vitals.reserved_bytes, disk.capacity);
    Mutable(Metric::kSpace).bins[i] = {
        static_cast<double>(disk.capacity),
        static_cast<double>(used - std::min(used, disk.leaving)),
        static_cast<double>(DiskLimits(layout_.settings(), disk.capacity).HighMark())};
  }
}

// The size of a node's disks says nothing about how much it can serve.
void Goals::MeasureNodes() {
  const std::vector<bool> avoided = AvoidedEverywhere(layout_);  // the others share their part
  replica_work_.resize(layout_.disks().size());
  for (const DiskLoad& disk : layout_.disks()) {
    for (const ShardLayout* shard : disk.shards) replica_work_[disk.first] += ReplicaWork(*shard);
  }
  for (const Metric metric : {Metric::kLoad, Metric::kRate, Metric::kLeaderCount}) {
    if (metric == Metric::kRate && mode_ == Mode::kMoves) continue;
    const bool counts = metric == Metric::kLeaderCount;
    Distribution& nodes = Mutable(metric);
    double weights = 0;
    double replicated = 0;
    double noise = 0;
    for (const DiskLoad& disk : layout_.disks()) {
      if (!disk.open || nodes.Has(disk.first)) continue;
      Distribution::Bin& bin = nodes.bins[disk.first];
      bin.weight = counts ? 1 : layout_.view().SpeedOf(disk.node);
      bin.value = counts ? 0 : replica_work_[disk.first];
      noise += kOpsNoise;
      if (avoided[disk.first]) continue;
      weights += bin.weight;
      replicated += bin.value;
    }
    double led = 0;
    for (const ShardLayout& shard : layout_.shards()) {
      if (!nodes.Has(LeaderOf(shard))) continue;
      nodes.bins[LeaderOf(shard)].value += SizeOf(metric, shard);
      led += SizeOf(metric, shard);
    }
    if (weights == 0) weights = 1;
    if (metric == Metric::kLoad) {
      idle_ = led < noise;
      led_per_speed_ = led / weights;
    }
    for (Distribution::Bin& bin : nodes.bins) {
      bin.fair = (led + replicated) / weights * bin.weight;
      bin.slack = counts ? layout_.Slack(bin.fair, 1)
                         : layout_.Slack(led / weights * bin.weight * kLoadThresholds, kOpsNoise);
    }
  }
}

// Leaders will follow the moves that are running or planned, so no further replica need move for
// that.
void Goals::ExpectLeaders() {
  for (ShardLayout& shard : layout_.shards()) {
    bool leaves = shard.leader && std::ranges::count(shard.copies, shard.leader, &Copy::node) == 0;
    for (const Copy& copy : shard.copies) {
      if (!copy.voter || copy.disk == kNoDisk || (!leaves && !copy.planned && !copy.arriving))
        continue;
      const DiskIndex node = layout_.disks()[copy.disk].first;
      if (std::exchange(leaves, false) ||
          Improves(Metric::kLoad, LeaderOf(shard), node, SizeOf(Metric::kLoad, shard))) {
        Apply({&shard, node});
      }
    }
  }
}

std::optional<double> Goals::BusyShare(DiskIndex node) const {
  if (node == kNoDisk) return std::nullopt;
  const auto& loads = layout_.view().node_loads;
  const auto found = loads.find(layout_.disks()[node].node);
  return found == loads.end() ? std::nullopt : std::optional(found->second);
}

// Below format level 5, nodes do not report their load, and the request rates have to do.
bool Goals::NeedsRelief(DiskIndex from, DiskIndex to) const {
  return CouldRelieve(BusyShare(to).value_or(0), BusyShare(from).value_or(1));
}

// A node that was found to be weak gets no replicas back for a quiet hour.
bool Goals::IsFarFromSaturation(const Shift& shift) const {
  return BusyShare(shift.from).value_or(1) + BusyShare(shift.to).value_or(1) < kLightLoad &&
         layout_.view().SpeedOf(layout_.disks()[shift.to].node) >=
             layout_.view().SpeedOf(layout_.disks()[shift.from].node);
}

bool Goals::Improves(Metric metric, DiskIndex from, DiskIndex to, double amount) const {
  const Distribution& spread = Of(metric);
  if (amount <= 0 || from == to || !spread.Has(from) || !spread.Has(to)) return false;
  const Distribution::Bin& source = spread.bins[from];
  double margin = 0;  // by which the target must stay below the source's former level
  switch (metric) {
    case Metric::kSpace:
      return spread.Above(from) && !spread.Above(to, amount);
    case Metric::kLoad:
    case Metric::kRate:
      // One hot shard puts all other nodes below the mean, which is no reason for them to trade.
      if (source.value <= source.fair) return false;
      margin = source.slack / 4;
      // Speeds may not be known yet, so the target could be the weaker node.
      if (spread.Above(to, amount) &&
          BusyShare(to) > std::max(kLightLoad, BusyShare(from).value_or(1)))
        return false;
      if (mode_ == Mode::kTransfers) break;
      if ((amount < margin && !IsOverloadedByReplicas(from)) || spread.Above(to, amount))
        return false;
      break;
    case Metric::kReplicas:
      margin = (amount - 1) / 2;  // a large replica must gain half of its size to be worth copying
      break;
    case Metric::kBytes:
      if (amount < kByteNoise / 8) return false;
      margin = std::max(amount / 2, std::min(source.slack, spread.bins[to].slack) - amount);
      break;
    case Metric::kLeaderCount:
      break;
  }
  constexpr double kRounding = 1e-9;
  return spread.Level(to, amount + margin) < spread.Level(from) &&
         spread.CostChange(to, amount) + kRounding <
             -spread.CostChange(from, -amount) * (1 - kRounding);
}

std::array<Goals::Shift, 2> Goals::ShiftsOf(Metric metric, const PlanStep& step) const {
  const ShardLayout& shard = *step.shard;
  if (!IsOfNodes(metric)) return {Shift{step.from, step.to, SizeOf(metric, shard)}};
  const Shift leader{LeaderOf(shard), step.leader, SizeOf(metric, shard)};
  if (metric == Metric::kLeaderCount || step.from == kNoDisk) return {leader};
  return {leader,
          {layout_.disks()[step.from].first, layout_.disks()[step.to].first, ReplicaWork(shard)}};
}

double Goals::Harm(Metric metric, PlanSteps steps) const {
  DECREE_CHECK(steps.size() <= 2);
  const bool only_near_saturation = metric == Metric::kLoad && mode_ == Mode::kMoves;
  std::array<std::pair<DiskIndex, double>, 8> changes{};
  std::size_t bins = 0;
  const auto add = [&](DiskIndex bin, double amount) {
    std::size_t i = 0;
    while (i < bins && changes.at(i).first != bin) ++i;
    bins = std::max(bins, i + 1);
    changes.at(i) = {bin, changes.at(i).second + amount};
  };
  for (const PlanStep& step : steps) {
    for (const Shift& shift : ShiftsOf(metric, step)) {
      if (shift.from == shift.to || shift.amount == 0) continue;
      if (only_near_saturation && IsFarFromSaturation(shift)) continue;
      add(shift.from, -shift.amount);
      add(shift.to, shift.amount);
    }
  }
  double total = 0;
  double rounding = 0;
  for (const auto& [bin, amount] : std::span(changes).first(bins)) {
    const double change = Of(metric).CostChange(bin, amount);
    // Such a node may have taken its excess at no cost, so losing it must not pay for any harm.
    if (only_near_saturation && change < 0 && BusyShare(bin).value_or(1) < kLightLoad) continue;
    total += change;
    rounding += std::abs(change) * 1e-12;
  }
  return total > rounding ? total : 0;
}

std::optional<Metric> Goals::FirstWorsened(Metric before, PlanSteps steps) const {
  for (std::size_t i = 0; i < static_cast<std::size_t>(before); ++i) {
    if (Harm(static_cast<Metric>(i), steps) > 0) return static_cast<Metric>(i);
  }
  return std::nullopt;
}

void Goals::Apply(const PlanStep& step) {
  DECREE_CHECK((step.from == kNoDisk) == (step.to == kNoDisk));
  for (std::size_t i = 0; i < kMetrics; ++i) {
    const auto metric = static_cast<Metric>(i);
    for (const auto& [from, to, amount] : ShiftsOf(metric, step)) {
      if (from == to) continue;
      if (Of(metric).Has(from)) Mutable(metric).bins[from].value -= amount;
      if (Of(metric).Has(to)) Mutable(metric).bins[to].value += amount;
    }
  }
  if (const Shift replica = ShiftsOf(Metric::kLoad, step)[1]; replica.from != replica.to) {
    replica_work_[replica.from] -= replica.amount;
    replica_work_[replica.to] += replica.amount;
  }
  leaders_[IndexOf(*step.shard)] = step.leader;
}

std::string Goals::Reason(Metric metric, DiskIndex from, DiskIndex to) const {
  const DiskLoad& source = layout_.disks()[from];
  if (metric == Metric::kSpace) {
    return layout_.NameOf(source) + " is " + FormatDecimal(100 * Of(metric).Level(from), 1) +
           " % full, above the high mark of " +
           DescribeDiskUse(DiskLimits(layout_.settings(), source.capacity).HighMark(),
                           source.capacity);
  }
  const DiskLoad& target = layout_.disks()[to];
  const bool rates = metric == Metric::kLoad || metric == Metric::kRate;
  const auto figures = [&](DiskIndex i, const char* between) {
    const double unit = metric == Metric::kBytes ? 1 << 20 : 1;
    const Distribution::Bin& bin = Of(metric).bins[i];
    return FormatDecimal(std::max(bin.value, 0.0) / unit, rates ? 0 : 1) + between +
           FormatDecimal(bin.fair / unit, rates ? 0 : 1);
  };
  if (rates && !layout_.view().node_speeds.empty()) {
    const auto work = [&](const DiskLoad& disk) {
      return "node " + ToString(disk.node) + " does " +
             figures(disk.first, " operations/s (target ") + " at speed " +
             FormatDecimal(layout_.view().SpeedOf(disk.node), 2) + ")";
    };
    return work(source) + ", " + work(target);
  }
  if (IsOfNodes(metric)) {
    return "node " + ToString(source.node) + " leads " + figures(from, " of a fair ") +
           (rates ? " operations/s" : " shards") + ", node " + ToString(target.node) + " " +
           figures(to, " of ");
  }
  const bool counts = metric == Metric::kReplicas;
  const char* weighting = layout_.view().planned_shards > 0
                              ? "; counted after the coming splits"
                              : "; a large replica counts once per GiB";
  return layout_.NameOf(source) + " has " + figures(from, " of a fair ") +
         (counts ? " copies, " : " MiB, ") + layout_.NameOf(target) + " has " +
         figures(to, " of a fair ") + (counts && layout_.HasLargeShards() ? weighting : "");
}

}  // namespace decree::rebalance

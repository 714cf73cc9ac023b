#include "rebalance/planner/goals/node_work.h"

#include "kv/base/c_locale.h"
#include "rebalance/planner/leader_preference.h"
#include "rebalance/planner/wording.h"

namespace decree::rebalance {
namespace {

constexpr double kOpsNoise = 100;
constexpr double kLoadThresholds = 4;  // rates fluctuate more than sizes

// A node that votes in shards and should lead none of them. The others share its part.
bool IsAvoidedEverywhere(const PlanModel& model, const NodeModel& node) {
  bool votes = false;
  for (const DiskModel* disk : node.disks) {
    for (const ShardModel* shard : disk->shards) {
      if (!shard->numbered() || !shard->On(disk)->voter()) continue;
      if (RateLeader(model, *shard, node.id).fit != LeaderFit::kAvoided) return false;
      votes = true;
    }
  }
  return votes;
}

std::string Figures(const Distribution::Bin& bin, const char* between, int decimals) {
  return FormatDecimal(std::max(bin.value, 0.0), decimals) + between +
         FormatDecimal(bin.fair, decimals);
}

}  // namespace

Distribution MeasureLeaders(const PlanModel& model) {
  double led = 0;
  double sharing = 0;
  for (const NodeModel& node : model.nodes()) {
    led += node.open ? node.leaders : 0;
    sharing += node.open && !IsAvoidedEverywhere(model, node) ? 1 : 0;
  }
  const double fair = led / std::max(sharing, 1.0);
  Distribution spread;
  for (const NodeModel& node : model.nodes())
    spread.bins.push_back({node.open ? 1.0 : 0.0, node.leaders, fair, model.Slack(fair, 1)});
  return spread;
}

std::string WhyUneven(const Distribution& spread, const NodeModel& from, const NodeModel& to,
                      const char* unit, int decimals) {
  return NameOf(from) + " leads " + Figures(spread.bins[from.index], " of a fair ", decimals) +
         " " + unit + ", " + NameOf(to) + " " + Figures(spread.bins[to.index], " of ", decimals);
}

NodeWork::NodeWork(const PlanModel& model, Distribution& spread, const Rate& led,
                   double writes_scale)
    : model_(model), spread_(spread), applied_(model.nodes().size()) {
  spread.bins.resize(model.nodes().size());
  double all_led = 0;
  for (const ShardModel& shard : model.shards()) {
    for (const ReplicaModel& replica : shard.replicas)
      applied_[replica.node().index] += shard.lasting_writes * writes_scale;
    if (!shard.leader || !shard.leader->open) continue;
    spread.bins[shard.leader->index].value += led(shard);
    all_led += led(shard);
  }
  double speeds = 0;
  double all_applied = 0;
  double noise = 0;
  for (const NodeModel& node : model.nodes()) {
    if (!node.open) continue;
    spread.bins[node.index].weight = node.speed;
    spread.bins[node.index].value += applied_[node.index];
    noise += kOpsNoise;
    if (IsAvoidedEverywhere(model, node)) continue;
    speeds += node.speed;
    all_applied += applied_[node.index];
  }
  if (speeds == 0) speeds = 1;
  idle_ = all_led < noise;
  led_per_speed_ = all_led / speeds;
  for (Distribution::Bin& bin : spread.bins) {
    bin.fair = (all_led + all_applied) / speeds * bin.weight;
    bin.slack = model.Slack(led_per_speed_ * bin.weight * kLoadThresholds, kOpsNoise);
  }
}

bool NodeWork::IsOverloadedByReplicas(const NodeModel& node) const {
  const Distribution::Bin& bin = spread_.bins[node.index];
  return applied_[node.index] > bin.fair + bin.slack;
}

bool NodeWork::LeadsItsShare(const NodeModel& node) const {
  const Distribution::Bin& bin = spread_.bins[node.index];
  return bin.value - applied_[node.index] >= led_per_speed_ * bin.weight;
}

bool NodeWork::Improves(const NodeModel* from, const NodeModel& to, double amount) const {
  if (!from || from == &to || !from->open || !to.open) return false;
  // One hot shard puts all other nodes below the mean, which is no reason for them to trade.
  const Distribution::Bin& source = spread_.bins[from->index];
  if (source.value <= source.fair) return false;
  // Speeds may not be known yet, so the target could be the weaker node.
  const bool busier = to.load > std::max(kLightLoad, from->load.value_or(1));
  if (busier && spread_.Above(to.index, amount)) return false;
  return spread_.Evens(from->index, to.index, amount, source.slack / 4);
}

void NodeWork::TrackMove(const Step& step) {
  if (step.from) applied_[step.from->node->index] -= step.shard->lasting_writes;
  if (step.to) applied_[step.to->node->index] += step.shard->lasting_writes;
}

std::string NodeWork::Reason(const NodeModel& from, const NodeModel& to) const {
  if (model_.view().node_speeds.empty()) return WhyUneven(spread_, from, to, "operations/s", 0);
  const auto work = [&](const NodeModel& node) {
    return NameOf(node) + " does " +
           Figures(spread_.bins[node.index], " operations/s (target ", 0) + " at speed " +
           FormatDecimal(node.speed, 2) + ")";
  };
  return work(from) + ", " + work(to);
}

}  // namespace decree::rebalance

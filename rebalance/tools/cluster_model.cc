#include "rebalance/tools/cluster_model.h"

#include <algorithm>
#include <cmath>

#include "kv/base/check.h"
#include "rebalance/monitor/worker_index.h"
#include "rebalance/tools/plan_sim.h"

namespace decree::rebalance {

std::map<Incarnation, double> ClusterTruth::UsedBytes() const {
  std::map<Incarnation, double> used = foreign_bytes;
  std::map<Incarnation, double> reserves;
  for (const auto& [id, shard] : shards) {
    for (const ReplicaPlace& place : state.Shard(id)->entry.replicas) {
      used[place.disk] += shard.disk_bytes();
      double& reserve = reserves[place.disk];
      reserve = std::max(reserve, std::min(shard.disk_bytes(), 0x1p30));
    }
  }
  for (const auto& [disk, reserve] : reserves) used[disk] += reserve;
  return used;
}

std::set<NodeId> ClusterTruth::AllShardsNodes() const {
  std::set<NodeId> found;
  for (const auto& [id, node] : nodes) {
    if (node.profile.all_shards) found.insert(id);
  }
  return found;
}

std::map<NodeId, std::vector<double>> ClusterTruth::WorkerLoads() const {
  constexpr double kFollowerCost = 0.25;
  std::map<NodeId, std::vector<double>> loads;
  for (const auto& [id, node] : nodes) loads[id].resize(node.workers);
  for (const auto& [id, shard] : shards) {
    for (const ReplicaPlace& place : state.Shard(id)->entry.replicas) {
      const ModelledNode& node = nodes.at(place.node);
      loads[place.node][WorkerIndexOf(id, node.workers)] +=
          shard.ops_per_s * (shard.leader == place.node ? 1 : kFollowerCost) / node.max_ops_per_s;
    }
  }
  return loads;
}

ClusterModel::ClusterModel(const Founding& founding, std::uint64_t seed) : random_(seed) {
  const CommandResult founded = Apply(founding);
  DECREE_CHECK_MSG(founded.code == Errc::kOk, founded.detail);
  for (const auto& [id, node] : truth.state.nodes()) truth.nodes[id].record = node;
  for (const ShardRecord& shard : truth.state.shards()) truth.shards[shard.id];
  truth.shards[kPlacementShard];
}

CommandResult ClusterModel::Apply(PlacementChange change) {
  slot_ = slot_.Next();
  return truth.state.Apply(slot_, TimeMs(), {NodeId{1}, std::move(change)});
}

NodeId ClusterModel::Join(const NodeRecord& node) {
  const NodeId id{
      static_cast<std::uint32_t>(Apply(JoinAtLevel{{node}, truth.state.format_level()}).version)};
  truth.nodes[id].record = truth.state.nodes().at(id);
  return id;
}

void ClusterModel::ChangePlacementLeader() {
  monitor_ = {{}, now_};
  scheduler_ = {};
}

double ClusterModel::Noisy(double value, double amplitude) {
  return value * (1 + amplitude * (static_cast<double>(random_.Below(2001)) / 1000 - 1));
}

void ClusterModel::Step(Duration elapsed) {
  now_ = now_ + elapsed;
  EndMoves();
  Elect();
  const auto propose = [&](ClusterMonitor::Proposal& proposal) {
    Apply(std::move(proposal.change));
    monitor_.OnProposalEnded(proposal.node);
  };
  for (auto& [id, report] : Reports(elapsed)) {
    auto receipt = monitor_.OnReport(truth.state, std::move(report), now_);
    if (receipt.registration) propose(*receipt.registration);
  }
  for (auto& proposal : monitor_.Tick(truth.state, now_, TimeMs())) propose(proposal);
  Schedule();
}

// Moves end in any order. One fails if its target is down, cut off or has no room by now.
void ClusterModel::EndMoves() {
  for (const MoveRecord* active : truth.state.ActiveMoves()) {
    if (random_.Chance(0.3)) continue;
    const MoveRecord move = *active;
    ModelledShard& shard = truth.shards.at(move.shard);
    bool fails = move.cancelled || random_.Chance(rollback_chance);
    if (move.target.replica && move.target.voter) {  // not the promotion of a learner
      const std::uint64_t capacity = truth.state.Disk(move.target)->capacity_bytes;
      const auto limit =
          static_cast<double>(capacity - CappedHeadroom(capacity, kSnapshotHeadroomPercent));
      fails = fails || truth.nodes.at(move.target.node).down ||
              truth.IsCut(shard.leader, move.target.node) ||
              truth.UsedBytes()[move.target.disk] + shard.disk_bytes() > limit;
      if (!fails) counts_.bytes += shard.disk_bytes();
    }
    if (fails) {
      Apply(AdvanceMove{move.id, Stage::kRolledBack, "the target failed"});
      continue;
    }
    for (AdvanceMove& advance : RemainingStages(truth.state, move, truth.AllShardsNodes())) {
      const CommandResult result = Apply(std::move(advance));
      DECREE_CHECK_MSG(result.code == Errc::kOk, result.detail);
    }
    if (!move.splits()) continue;
    ++counts_.splits;
    shard.bytes /= 2;
    shard.ops_per_s /= 2;
    truth.shards[move.split->child()] = shard;
  }
}

void ClusterModel::Elect() {
  std::vector<NodeId> voters;
  for (auto& [id, shard] : truth.shards) {
    voters.clear();
    for (const ReplicaPlace& place : truth.state.Shard(id)->entry.replicas) {
      if (place.voter && !truth.nodes.at(place.node).down) voters.push_back(place.node);
    }
    if (std::ranges::count(voters, shard.leader) > 0) continue;
    shard.leader = voters.empty() ? NodeId() : voters[random_.Below(voters.size())];
  }
}

// One report stands for all those of the elapsed time, so its rates are less noisy after a long
// step.
std::map<NodeId, NodeReport> ClusterModel::Reports(Duration elapsed) {
  const double rate_noise =
      std::max(0.05, 0.3 / std::sqrt(std::chrono::duration<double>(elapsed).count()));
  std::map<NodeId, NodeReport> reports;
  for (const auto& [id, shard] : truth.shards) {
    const ShardEntry& entry = truth.state.Shard(id)->entry;
    for (const ReplicaPlace& place : entry.replicas) {
      const bool leads = shard.leader == place.node;
      ReplicaReport replica{{id, place.replica}, place.disk, leads,
                            place.voter,         false,      entry.epoch};
      replica.bytes = static_cast<std::uint64_t>(shard.bytes);
      replica.ops_per_s = leads ? Noisy(shard.ops_per_s, rate_noise) : 0;
      replica.split.hot_tag = leads && shard.hot_tag;
      replica.storage.compacted_depth = replica.split.depth = truth.state.ranges().DepthOf(id);
      replica.vitals = ReplicaVitals{static_cast<std::uint64_t>(Noisy(shard.disk_bytes(), 0.04))};
      replica.vitals->writes_per_s = Noisy(shard.ops_per_s / 2, rate_noise);
      reports[place.node].replicas.push_back(replica);
    }
  }
  std::map<Incarnation, double> used = truth.UsedBytes();
  const auto loads = truth.WorkerLoads();
  for (const auto& [id, node] : truth.nodes) {
    NodeReport& report = reports[id];
    report.node = node.record;
    report.split.workers = node.workers;
    report.profile = node.profile;
    for (const NodeId peer : truth.cut_link) {
      if (truth.IsCut(id, peer)) report.health.unreachable.push_back(peer);
    }
    for (const DiskRecord& disk : node.record.disks) {
      const auto bytes = static_cast<std::uint64_t>(used[disk.incarnation]);
      report.disks.push_back(
          {disk.incarnation, disk.capacity_bytes, std::min(bytes, disk.capacity_bytes)});
    }
    for (const double load : loads.at(id)) {
      const double busy = std::min(1.0, Noisy(load, rate_noise));
      report.vitals.busy_percents.push_back(static_cast<std::uint32_t>(100 * busy));
    }
    report.vitals.latencies_us[LatencyKind::kSync] =
        static_cast<std::uint64_t>(Noisy(static_cast<double>(node.sync / 1us), 0.4));
    if (node.down) reports.erase(id);
  }
  return reports;
}

void ClusterModel::Schedule() {
  if (monitor_.TakeChanged()) scheduler_.OnViewChanged();
  if (!monitor_.Unheard(truth.state, now_).empty() || !scheduler_.IsDue(truth.state, now_)) return;
  ClusterView view = monitor_.View(truth.state, now_, TimeMs());
  scheduler_.Annotate(view, now_);
  monitor_.SmoothLoads(view, now_);
  Scheduler::Output output = scheduler_.Run(std::move(view), now_);
  for (const PlannedTransfer& transfer : output.transfers) {
    NodeId& leader = truth.shards.at(transfer.shard).leader;
    if (leader == transfer.from) leader = transfer.to;
    ++counts_.transfers;
  }
  for (PlacementChange& proposal : output.proposals) {
    const bool moves = !std::holds_alternative<SetSplitWaits>(proposal);
    Apply(std::move(proposal));
    scheduler_.OnProposalEnded();
    if (!moves) continue;
    ++counts_.moves;
    const DecreeRecord& decree = truth.state.decrees().rbegin()->second;
    counts_.last_reason =
        "shard " + ToString(*decree.shard) + ", " + decree.reason + ": " + decree.outcome;
  }
}

}  // namespace decree::rebalance

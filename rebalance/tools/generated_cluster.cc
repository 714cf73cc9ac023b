#include "rebalance/tools/generated_cluster.h"

#include <algorithm>
#include <array>
#include <cmath>

#include "rebalance/tools/layout_checker.h"

namespace decree::rebalance {
namespace {

class Trial {
 public:
  explicit Trial(std::uint64_t seed) : seed_(seed), random_(seed), model_(DrawFounding(), seed) {
    for (auto& [id, node] : model_.truth.nodes) DrawSpeed(node);
    DrawShards();
    ChangeLevel5Settings settings;
    if (!random_.Chance(0.8)) settings.disk_high_percent = random_.Between(50, 95);
    settings.others.split->automatic = random_.Chance(0.15);
    settings.others.split->bytes = static_cast<std::uint64_t>(4 * disk_bytes_);
    model_.Apply(settings);
  }

  TrialResult Run(Duration interval) {
    Disturb();
    TrialResult result;
    result.fault = Settle() ? FindLayoutFault(model_.truth)
                            : "does not settle: " + model_.counts().last_reason;
    result.optimal = HasFewestHighDisks(model_.truth);
    result.counts = model_.counts();
    for (const Instant end = model_.now() + 24h; !result.fault && model_.now() < end;) {
      model_.Step(interval);
      if (model_.counts().moves != result.counts.moves)
        result.fault = "moves data at rest: " + model_.counts().last_reason;
    }
    result.transfers_at_rest = model_.counts().transfers - result.counts.transfers;
    for (const auto& [key, decree] : model_.truth.state.decrees()) result.decrees.push_back(decree);
    return result;
  }

 private:
  double Uniform(double low, double high) {
    return low + (high - low) * static_cast<double>(random_.Below(10'001)) / 10'000;
  }
  double Factor(double most) { return std::pow(most, Uniform(-1, 1)); }
  ModelledNode& AnyNode() {
    return model_.truth.nodes.at(
        {static_cast<std::uint32_t>(random_.Between(1, model_.truth.nodes.size()))});
  }

  NodeRecord DrawNode() {
    NodeRecord node;
    if (zones_ > 1) node.zone = "zone-" + std::to_string(random_.Below(zones_));
    for (auto left = random_.Chance(0.75) ? 1 : random_.Between(2, 3); left > 0; --left) {
      node.disks.push_back(
          {{++disks_}, "disk", static_cast<std::uint64_t>(disk_bytes_ * Factor(inequality_))});
    }
    return node;
  }

  Founding DrawFounding() {
    constexpr std::array kReplicas = {1U, 2U, 3U, 3U, 3U, 5U};
    const bool tiny = random_.Chance(0.3);
    Founding founding{{1},
                      1U << random_.Below(tiny ? 3 : 7),
                      kReplicas.at(random_.Below(tiny ? 3 : kReplicas.size())),
                      kNewestFormatLevel};
    for (auto left = random_.Between(2, tiny ? 4 : 10); left > 0; --left)
      founding.nodes.push_back(DrawNode());
    return founding;
  }

  void DrawSpeed(ModelledNode& node) {
    node.max_ops_per_s *= Factor(inequality_);
    node.sync = sync_;
  }

  // They start at a quarter of their final size.
  void DrawShards() {
    const PlacementState& state = model_.truth.state;
    const auto shards = static_cast<double>(state.shards().size());
    const auto replicas = static_cast<double>(state.shards()[0].entry.replicas.size());
    const double mean =
        disk_bytes_ *
        std::min(0.2, Uniform(0.05, 0.8) * static_cast<double>(disks_) / replicas / shards);
    const double skew = random_.Chance(0.4) ? 1.02 : Uniform(1, 6);
    const double compression = random_.Chance(0.5) ? 1 : Uniform(0.08, 1);
    const bool mixed = random_.Chance(0.3);
    const double ops = random_.Chance(0.3)
                           ? 0
                           : Uniform(0, 6'000) * static_cast<double>(state.nodes().size()) / shards;
    for (const ShardRecord& record : state.shards()) {
      ModelledShard& shard = model_.truth.shards.at(record.id);
      shard.compression = mixed ? Uniform(0.1, 1) : compression;
      shard.bytes = mean * Factor(skew) / shard.compression / 4;
      shard.ops_per_s = ops * Factor(skew);
    }
  }

  // A shard with a full disk takes no more data.
  void Grow(double factor) {
    const std::map<Incarnation, double> used = model_.truth.UsedBytes();
    const PlacementState& state = model_.truth.state;
    for (const ShardRecord& shard : state.shards()) {
      const auto full = [&](const ReplicaPlace& place) {
        return used.at(place.disk) >= static_cast<double>(state.Disk(place)->capacity_bytes);
      };
      if (std::ranges::none_of(shard.entry.replicas, full))
        model_.truth.shards.at(shard.id).bytes *= factor;
    }
  }

  void DrawEvent() {
    ModelledNode& node = AnyNode();
    const auto index = static_cast<std::uint32_t>(random_.Below(node.record.disks.size()));
    const DiskRecord& disk = node.record.disks[index];
    switch (random_.Below(10)) {
      case 0:
      case 1:
        return DrawSpeed(model_.truth.nodes.at(model_.Join(DrawNode())));
      case 2:
        model_.Apply(SetNodeState{node.record.id, NodeState::kDraining});
        return;
      case 3:
        model_.Apply(SetDiskUse{node.record.id, index, DiskUse::kDraining});
        return;
      case 4:
        if (!std::exchange(killed_one_, true)) node.down = true;
        return;
      case 5:
        if (!std::exchange(slowed_one_, true)) node.sync *= 100;
        return;
      case 6:
        return model_.ChangePlacementLeader();
      case 7:
        for (auto& [id, shard] : model_.truth.shards)
          shard.ops_per_s *= shard.leader == node.record.id ? 3 : 1;
        return;
      default: {
        const double wanted = Uniform(0.7, 1.02) * static_cast<double>(disk.capacity_bytes);
        const double more = wanted - model_.truth.UsedBytes()[disk.incarnation];
        model_.truth.foreign_bytes[disk.incarnation] += std::max(0.0, more);
      }
    }
  }

  void Disturb() {
    constexpr int kSteps = 48;
    ModelledNode* flapping = random_.Chance(0.25) ? &AnyNode() : nullptr;
    model_.rollback_chance = 0.05;
    for (int step = 0; step < kSteps; ++step) {
      if (random_.Chance(0.08)) DrawEvent();
      if (step == kSteps / 3 && seed_ % 8 == 0) AskForAllShards();
      if (step == kSteps / 2 && seed_ % 12 == 0) CutLink();
      if (flapping != nullptr) flapping->down = step % 12 < 5;
      Grow(std::pow(4.0, 1.0 / kSteps));
      // The monitor believes in a cut link only after some seconds of reports without a gap.
      const bool briefly =
          (flapping != nullptr && flapping->down) || !model_.truth.cut_link.empty();
      model_.Step(briefly ? 1s : 5s);
    }
    model_.rollback_chance = 0;
    if (model_.truth.cut_link.empty()) return;
    if (random_.Chance(0.3)) model_.truth.cut_link.clear();
    for (int second = 0; second < 10; ++second) model_.Step(1s);
  }

  void AskForAllShards() {
    for (auto left = random_.Between(1, 4); left > 0; --left) AnyNode().profile.all_shards = true;
  }

  // In a smaller cluster, its ends could count as cut off from most nodes.
  void CutLink() {
    if (model_.truth.nodes.size() < 5) return;
    while (model_.truth.cut_link.size() < 2) model_.truth.cut_link.insert(AnyNode().record.id);
  }

  // Settled: no move for longer than any probation, rest or delay, and within six hours.
  bool Settle() {
    const Instant deadline = model_.now() + 6h;
    for (Instant moved = model_.now(); model_.now() - moved < 30min;) {
      if (model_.now() > deadline) return false;
      const std::size_t before = model_.counts().moves;
      model_.Step(model_.now() - moved < 30s ? 5s : 30s);
      if (model_.counts().moves != before || model_.truth.state.Moving()) moved = model_.now();
    }
    return true;
  }

  const std::uint64_t seed_;
  Random random_;
  const double disk_bytes_ = std::exp2(Uniform(28, 40));
  const double inequality_ = random_.Chance(0.3) ? 1 : Uniform(1, 3);
  const std::uint64_t zones_ = random_.Below(5);
  const Duration sync_ = random_.Chance(0.1) ? 100ms : 1ms;
  std::uint64_t disks_ = 0;
  bool killed_one_ = false;
  bool slowed_one_ = false;
  ClusterModel model_;
};

}  // namespace

TrialResult RunGeneratedCluster(std::uint64_t seed, Duration interval) {
  return Trial(seed).Run(interval);
}

}  // namespace decree::rebalance

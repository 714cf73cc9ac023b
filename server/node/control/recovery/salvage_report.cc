#include "server/node/control/recovery/salvage_report.h"

#include "kv/base/cluster_name.h"

namespace decree::node {
namespace {

std::string ShardTitle(ShardId shard) {
  return shard == kPlacementShard ? "the placement group" : "shard " + ToString(shard);
}

std::string Finding(const InspectedReplica& replica, const std::string& outcome) {
  std::string text = "  " + ShardTitle(replica.shell.key.shard) + " " + outcome + "\n";
  if (replica.damage) text += "    " + replica.damage->detail() + "\n";
  return text;
}

std::string OutcomeOf(LosslessRepair repair) {
  if (repair == LosslessRepair::kReplayLog) return "is rebuilt from its log without loss";
  return "is repaired without loss";
}

std::string OutcomeOf(const RebuiltShard& shard) {
  if (shard.shard() == kPlacementShard) {
    return "loses its settings and its decree log; the shard map and the tokens are saved";
  }
  if (shard.source == nullptr || !shard.source->facts) return "loses all its keys";
  const std::string keys = std::to_string(shard.keys);
  if (shard.keeps_all_keys()) return "is rebuilt with all its " + keys + " keys";
  if (shard.voter->may_lack_slots) return "keeps " + keys + " keys, and may lose recent writes";
  if (shard.is_outdated()) {
    return "keeps " + keys + " keys from an unfinished move or split, and may lose recent writes";
  }
  const store::MachineFacts& before = *shard.source->facts;
  // Until a split has been counted, the number includes the keys of the other half.
  if (before.split.sweep_from || before.keys < shard.keys) {
    return "loses the keys that cannot be read, and keeps " + keys;
  }
  return "loses " + std::to_string(before.keys - shard.keys) + " of its " +
         std::to_string(before.keys) + " keys";
}

std::string DescribeDirectory(const store::DirectoryDamage& damage) {
  std::string text;
  const auto add = [&](const std::optional<Error>& error, const std::string& outcome) {
    if (error) text += "  " + outcome + "\n    " + error->detail() + "\n";
  };
  add(damage.identity, "the directory's identity is rebuilt without loss");
  add(damage.log,
      damage.log_has_gaps
          ? "the log is rebuilt from what can be read; only shards named below are affected"
          : "the log is rebuilt without loss");
  add(damage.failure_mark, "the failure mark is removed; make sure that the disk is healthy");
  return text;
}

std::string DescribeUndecided(const std::vector<HeldLocks>& locks) {
  if (locks.empty()) return {};
  std::string text =
      "Unfinished transactions lock these keys. They are aborted if their decision is lost:\n";
  for (const HeldLocks& held : locks) {
    const std::string place = " in " + ShardTitle(held.shard) + "; home: " + ShardTitle(held.home);
    for (const std::string& key : held.keys) text.append("  ").append(key + place).append("\n");
  }
  return text;
}

}  // namespace

std::string DescribeSalvage(const InspectedNode& node, const SalvagePlan& plan) {
  std::string text = "node " + ToString(node.identity.node) + " of cluster " +
                     ClusterName(node.identity.cluster) + ":\n";
  for (const auto* disk : node.disks) text += DescribeDirectory(disk->directory_damage());
  for (const auto& [disk, damage] : node.damaged_metadata) {
    text += "  the node's metadata is rebuilt without loss\n    " + damage.detail() + "\n";
  }
  for (const auto* each : plan.repaired) text += Finding(*each, OutcomeOf(each->repair));
  for (const RebuiltShard& each : plan.rebuilt) text += Finding(*each.voter, OutcomeOf(each));
  for (const auto* each : plan.removed) {
    text += Finding(*each, "drops the extra replica of an unfinished move or split");
  }
  for (const auto* each : plan.skipped) text += Finding(*each, "is damaged, but was not selected");
  for (const ShardId shard : plan.elsewhere) {
    text += "  " + ShardTitle(shard) + " is in a directory that was not given, and is unchanged\n";
  }
  text += "  intact shards: " + std::to_string(plan.intact_shards) + "\n";
  text += DescribeUndecided(plan.locks);
  for (const store::OfflineDisk* disk : node.disks) {
    for (const std::string& path : disk->earlier_kept_paths()) {
      text += "An earlier recovery left its report and the damaged files in " + path + ".\n";
    }
  }
  return text;
}

}  // namespace decree::node

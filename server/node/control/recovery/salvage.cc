#include "server/node/control/recovery/salvage.h"

#include <algorithm>
#include <map>

#include "kv/base/bug.h"
#include "kv/state/row_salvage.h"
#include "server/node/control/recovery/salvage_report.h"

namespace decree::node {
namespace {

constexpr char kLossWarning[] =
    "\nWARNING. Lost keys will read as absent, and a transaction may remain applied in part.\n"
    "If you have a recent backup, consider restoring it into a new directory instead.\n";

std::vector<const InspectedReplica*> ChangedBy(const SalvagePlan& plan) {
  std::vector<const InspectedReplica*> changed = plan.repaired;
  changed.insert(changed.end(), plan.removed.begin(), plan.removed.end());
  for (const RebuiltShard& shard : plan.rebuilt) changed.push_back(shard.voter);
  return changed;
}

std::vector<store::OfflineDisk*> ChangedDisks(const InspectedNode& node, const SalvagePlan& plan) {
  std::set<const store::OfflineDisk*> changed;
  for (const InspectedReplica* replica : ChangedBy(plan)) changed.insert(replica->disk);
  for (const auto& [disk, damage] : node.damaged_metadata) changed.insert(disk);
  std::vector<store::OfflineDisk*> disks = node.disks;
  std::erase_if(disks, [&](const store::OfflineDisk* disk) {
    return !changed.contains(disk) && !disk->directory_damage().first();
  });
  return disks;
}

Status KeepDamagedFiles(const InspectedNode& node, const SalvagePlan& plan,
                        const std::string& report) {
  Status status;
  for (store::OfflineDisk* disk : ChangedDisks(node, plan)) {
    if (status) status = disk->KeepReport(report);
    if (status) status = disk->KeepDirectoryFiles();
  }
  for (const auto& [disk, damage] : node.damaged_metadata) {
    if (status) status = disk->KeepMeta();
  }
  for (const InspectedReplica* replica : ChangedBy(plan)) {
    if (status) status = replica->disk->KeepRows(replica->shell.key);
  }
  return status;
}

Status RepairWithoutLoss(const InspectedReplica& replica) {
  store::OfflineDisk& disk = *replica.disk;
  const ReplicaKey key = replica.shell.key;
  if (replica.repair == LosslessRepair::kRewriteCurrent) return disk.RepairCurrent(key);
  if (replica.repair == LosslessRepair::kReplayLog) return disk.RemoveRows(key);
  DECREE_CHECK(replica.repair == LosslessRepair::kCopyRows);
  return disk.ReplaceRows(key, [&](const store::RowSink& sink) -> Status {
    const auto rows = ReadInspectedRows(replica);
    return rows ? store::CopyAllRows(*rows->engine->View(), sink) : rows.error();
  });
}

Status WriteRebuiltRows(const RebuiltShard& shard, const SalvagePlan& plan,
                        const store::RowSink& sink) {
  if (shard.shard() == kPlacementShard && plan.placement) {
    const store::RowWrite facts = store::FactsRow(shard.facts);
    Status status = sink(facts.key, facts.value.value_or(""));
    for (const auto& [key, value] : RowsOf(*plan.placement)) {
      if (status) status = sink(key, value);
    }
    return status;
  }
  const Result<std::uint64_t> keys = BuildRows(shard, sink);
  if (!keys) return keys.error();
  if (*keys == shard.keys) return {};
  return Error(Errc::kIo, "shard " + ToString(shard.shard()) + " had " +
                              std::to_string(shard.keys) + " readable keys, and now has " +
                              std::to_string(*keys));
}

// A new log must say what the rows have to hold where it cannot replay them, or a later loss of
// the rows would go unnoticed.
std::map<ReplicaKey, Slot> TrimsOf(const store::OfflineDisk& disk, const InspectedNode& node,
                                   const SalvagePlan& plan) {
  std::map<ReplicaKey, Slot> trims;
  for (const InspectedReplica& replica : node.replicas) {
    const bool keeps_rows = replica.is_whole() && replica.repair != LosslessRepair::kReplayLog;
    if (replica.disk == &disk && keeps_rows && disk.directory_damage().log_has_gaps) {
      trims[replica.shell.key] = replica.stored_slot;
    }
  }
  for (const RebuiltShard& shard : plan.rebuilt) {
    if (shard.voter->disk == &disk) trims[shard.voter->shell.key] = shard.facts.applied;
  }
  return trims;
}

// The order lets a repeated salvage reach the same result. A new child is rebuilt only because its
// parent or the placement group is damaged, so it goes before them. The extra replicas may be the
// sources of others, so they go last.
Status CarryOut(const InspectedNode& node, const SalvagePlan& plan) {
  Status status;
  for (const InspectedReplica* replica : plan.repaired) {
    if (status) status = RepairWithoutLoss(*replica);
  }
  std::vector<RebuiltShard> rebuilt = plan.rebuilt;
  std::reverse(rebuilt.begin(), rebuilt.end() - (plan.placement ? 1 : 0));
  for (const RebuiltShard& shard : rebuilt) {
    const auto fill = [&](const auto& sink) { return WriteRebuiltRows(shard, plan, sink); };
    if (status) status = shard.voter->disk->ReplaceRows(shard.voter->shell.key, fill);
  }
  std::set<const store::OfflineDisk*> unsaved;
  for (const auto& [disk, damage] : node.damaged_metadata) unsaved.insert(disk);
  for (const InspectedReplica* replica : plan.removed) {
    ReplicaShell shell = replica->shell;
    shell.removed = true;  // the next start removes its data
    if (status) status = Catalog(*replica->disk).SaveShellAndTombstone(shell);
    unsaved.insert(replica->disk);
  }
  for (store::OfflineDisk* disk : node.disks) {
    if (status && unsaved.contains(disk)) status = disk->SaveMeta();
  }
  for (store::OfflineDisk* disk : node.disks) {
    if (!disk->directory_damage().first()) continue;
    if (status) status = disk->RepairDirectory(TrimsOf(*disk, node, plan));
  }
  return status;
}

}  // namespace

Result<SalvageOutcome> Salvage(const std::vector<store::OfflineDisk*>& disks,
                               const SalvageOptions& options) {
  const Result<std::optional<InspectedNode>> inspected = InspectNode(disks);
  if (!inspected) return inspected.error();
  const std::optional<InspectedNode>& single = *inspected;
  if (!single) return SalvageOutcome{.has_peers = true};
  const InspectedNode& node = *single;
  const Result<SalvagePlan> plan = PlanSalvage(node, options.only, options.now_ms);
  if (!plan) return plan.error();
  const std::vector<store::OfflineDisk*> changed = ChangedDisks(node, *plan);
  SalvageOutcome outcome{.found_damage = !changed.empty(), .report = DescribeSalvage(node, *plan)};
  for (const RebuiltShard& shard : plan->rebuilt) {
    if (!shard.keeps_all_keys()) outcome.lost.push_back(shard.shard());
  }
  if (!outcome.lost.empty() && outcome.lost.front() != kPlacementShard) {
    outcome.report += kLossWarning;
  }
  const bool has_consent = options.accept_loss || DECREE_BUG(SALVAGE_WITHOUT_CONSENT);
  if (!has_consent || !outcome.found_damage) return outcome;

  Status status = KeepDamagedFiles(node, *plan, outcome.report);
  if (status) status = CarryOut(node, *plan);
  if (!status) {
    const Error& error = status.error();
    return Error(error == Errc::kCorruption ? Errc::kIo : error.code(),
                 error.detail() + "; the recovery is incomplete: remove the cause and repeat it");
  }
  outcome.report += "\n";
  for (const store::OfflineDisk* disk : changed) {
    outcome.report += "The damaged files and this report are kept in " + disk->kept_path() + ".\n";
  }
  return outcome;
}

}  // namespace decree::node

// status: shows the placement leader's verdict on the cluster's health.
#include <algorithm>
#include <cmath>

#include "client/cli/commands/who_answers.h"
#include "client/cli/context.h"
#include "kv/base/format_level.h"

namespace decree::cli {
namespace {

// An unfinalized cluster of the previous release answers too, so that it can be finalized.
const char* FormatLevelNote(const admin::Cluster& cluster) {
  if (cluster.format_level < kOldestLevel) {
    return " (too old for this release: run `decree upgrade finalize` once all nodes run 0.7.0, or "
           "stop all nodes and upgrade them)";
  }
  if (!cluster.upgrade_due) return "";
  return " (all nodes are upgraded; it rises within ten minutes unless --auto-finalize is off, or "
         "at once with `decree upgrade finalize`)";
}

std::string FormatAge(double seconds) {
  constexpr double kHour = 3600;
  if (seconds < 2 * kHour) return FormatSeconds(std::max(seconds, 0.0));
  return seconds < 48 * kHour ? FormatCount(std::floor(seconds / kHour)) + " hours"
                              : FormatCount(std::floor(seconds / 24 / kHour)) + " days";
}

// The age is by the cluster's clock, as this machine's may differ.
void AddBackupRows(const admin::Cluster& cluster, Table& table) {
  if (const auto& backup = cluster.backup) {
    const auto age_ms = cluster.time - static_cast<std::int64_t>(backup->time.value_or(0));
    const std::string age =
        backup->time ? FormatAge(static_cast<double>(age_ms) / 1000) + " ago" : "none known";
    table.rows.push_back({"last backup", age + ", in " + backup->location});
    if (backup->error) table.rows.push_back({"backup error", *backup->error});
  }
  std::string nodes;
  for (const std::uint32_t node : cluster.nodes_awaiting_restore) {
    nodes += (nodes.empty() ? "node " : ", node ") + std::to_string(node);
  }
  if (nodes.empty()) return;
  const bool by_command = cluster.restore.state == "restoring" && !cluster.restore.automatic;
  table.rows.push_back(
      {"WARNING", by_command ? "a restore is unfinished, so no node serves data; if it was "
                               "interrupted, run `decree restore` with --resume or --abandon"
                             : "waiting for --restore-if-new, and serving no data: " + nodes});
}

// The reasons of these kinds do not name their shard.
std::string AlarmText(const admin::Alarm& alarm, Format format) {
  std::string reason = WordedCell(alarm.reason, alarm.reason_text, format);
  const bool of_move = alarm.move.value_or(0) > 0;
  const bool lacks_shard = of_move || alarm.kind.empty() || alarm.kind == "replicas_differ" ||
                           alarm.kind == "copy_repeated";
  if (!lacks_shard) return reason;
  return "shard " + CellText(alarm.shard) + (of_move ? ", move " + CellText(alarm.move) : "") +
         ": " + reason;
}

// Scripts select plain rows by their labels, so those labels are fixed.
Table StatusTable(const admin::Cluster& cluster, Format format) {
  Table table{{"cluster", cluster.cluster_id}, {}};
  const auto add = [&table](const char* name, const auto& value) {
    table.rows.push_back({name, CellText(value)});
  };
  const bool plain = format == Format::kPlain;
  add("nodes up", CellText(cluster.nodes_up) + " of " + CellText(cluster.nodes_total));
  add("placement leader", cluster.leader);
  add("shards", cluster.shards);
  add(plain ? "copies wanted" : "replication target", cluster.replicas);
  add("shards healthy", cluster.shards_healthy);
  if (cluster.shards_unavailable > 0) add("unavailable", cluster.shards_unavailable);
  add("under-replicated", cluster.shards_under_replicated);
  if (cluster.shards_missing_copies > cluster.shards_under_replicated) {
    add(plain ? "lacking a copy" : "missing a replica", cluster.shards_missing_copies);
  }
  add("without leader", cluster.shards_leaderless);
  if (!plain) {
    const int margin = cluster.failures_tolerated;
    add("failures tolerated", margin < 0 ? "none; a shard cannot write" : CellText(margin));
  }
  add("moves active", cluster.moves_active);
  add("rebalance", cluster.rebalance);
  if (!cluster.repair.on) add("repair", cluster.repair);
  if (!cluster.drain.on) add("drain", cluster.drain);
  if (plain) {
    add("spread", cluster.spread);
  } else {
    add("replica imbalance",
        FormatCount(100 * cluster.spread) + " % (max - min per disk, relative to the mean)");
  }
  add("format level", CellText(cluster.format_level) + FormatLevelNote(cluster));
  if (plain) add("cluster", cluster.cluster_id);  // a table has it as its heading
  if (cluster.shards_compacting > 0) {
    add("compacting", CellText(cluster.shards_compacting) + " of the shards, after a split");
  }
  for (const admin::PendingSplit& split : cluster.splits_pending) add("split", split.reason);
  AddBackupRows(cluster, table);
  for (const std::string& warning : cluster.warnings) add("WARNING", warning);
  for (const admin::PendingRepair& repair : cluster.repairs_pending) add("WARNING", repair.reason);
  for (const admin::Alarm& alarm : cluster.alarms) add("ALARM", AlarmText(alarm, format));
  return table;
}

int ShowStatus(Context& context) {
  int exit = kExitOk;
  const auto cluster = AskPlacementLeader<admin::Cluster>(context, "/v1/admin/cluster", &exit);
  return cluster ? context.Show(cluster->json, StatusTable(*cluster, context.format())) : exit;
}

}  // namespace

void AddStatusCommand(CLI::App& app, Context& context) {
  app.add_subcommand("status", "Show a summary of cluster health.")->callback([&context] {
    context.run = ShowStatus;
  });
}

}  // namespace decree::cli

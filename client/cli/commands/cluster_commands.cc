// status, node list|check-stop|drain|undrain|remove
#include <cmath>
#include <iostream>

#include "client/cli/commands/await_moves.h"
#include "client/cli/commands/node_names.h"
#include "client/cli/commands/snapshot_list.h"
#include "client/cli/commands/who_answers.h"
#include "client/cli/context.h"
#include "kv/base/format_level.h"

namespace decree::cli {
namespace {

// An unfinalized cluster of the previous release answers too, so that it can be finalized.
const char* FormatLevelNote(const json::value& cluster) {
  if (Number(cluster, "format_level") < kOldestLevel) {
    return " (too old for this release: run `decree upgrade finalize` once all nodes run 0.7.0, or "
           "stop all nodes and upgrade them)";
  }
  if (At(cluster, "upgrade_due") != true) return "";
  return " (all nodes are upgraded; it rises within ten minutes unless --auto-finalize is off, or "
         "at once with `decree upgrade finalize`)";
}

std::optional<json::value> Ask(Context& context, const char* target, int* exit) {
  const auto reply = context.db().Admin("GET", target, {}, context.timeout());
  if ((reply ? ExitOfStatus(reply->status) : ExitOf(reply.error().code())) != kExitUnreachable) {
    return context.AdminAnswer(reply, exit);
  }
  if (reply) {
    boost::system::error_code ignored;
    const std::string detail = Field(json::parse(reply->body, ignored), "detail");
    *exit = ReportUnreachable(context, Error(Errc::kUnavailable, detail));
  } else {
    *exit = ReportUnreachable(context, reply.error());
  }
  return std::nullopt;
}

// `shards_under_replicated` compares with what the present nodes allow, not with the setting.
std::vector<std::string> ReplicationWarnings(const json::value& cluster) {
  std::vector<std::string> warnings;
  const double nodes = Number(cluster, "nodes_total");
  const double configured = Number(cluster, "replicas");
  if (nodes > 0 && nodes < configured) {
    const double missing = configured - nodes;
    warnings.push_back("data has fewer replicas than configured: " + FormatCount(nodes) + " of " +
                       FormatCount(configured) + "; add " + FormatCount(missing) +
                       (missing == 1 ? " node" : " nodes"));
  }
  const double shards = std::max(Number(cluster, "shards_missing_copies"),
                                 Number(cluster, "shards_under_replicated"));
  if (shards > 0) {
    warnings.push_back(FormatCount(shards) + " of " + FormatCount(Number(cluster, "shards")) +
                       " shards have fewer live replicas than configured; see `decree node list`");
  }
  return warnings;
}

std::string FormatAge(double seconds) {
  constexpr double kHour = 3600;
  if (seconds < 2 * kHour) return FormatSeconds(std::max(seconds, 0.0));
  return seconds < 48 * kHour ? FormatCount(std::floor(seconds / kHour)) + " hours"
                              : FormatCount(std::floor(seconds / 24 / kHour)) + " days";
}

// The age is by the cluster's clock, as this machine's may differ.
void AddBackupRows(const json::value& cluster, Table& table) {
  if (const json::value& backup = At(cluster, "backup"); backup.is_object()) {
    const double time_ms = Number(backup, "time");
    const std::string age =
        time_ms > 0 ? FormatAge((Number(cluster, "time") - time_ms) / 1000) + " ago" : "none known";
    table.rows.push_back({"last backup", age + ", in " + Field(backup, "location")});
    if (At(backup, "error").is_string())
      table.rows.push_back({"backup error", Field(backup, "error")});
  }
  std::string nodes;
  for (const json::value& node : List(cluster, "nodes_awaiting_restore")) {
    nodes += (nodes.empty() ? "node " : ", node ") + JsonText(node);
  }
  if (nodes.empty()) return;
  const json::value& restore = At(cluster, "restore");
  const bool by_command =
      Field(restore, "state") == "restoring" && At(restore, "automatic") != true;
  table.rows.push_back(
      {"WARNING", by_command ? "a restore is unfinished, so no node serves data; if it was "
                               "interrupted, run `decree restore` with --resume or --abandon"
                             : "waiting for --restore-if-new, and serving no data: " + nodes});
}

int ShowStatus(Context& context) {
  int exit = kExitOk;
  const auto cluster = Ask(context, "/v1/admin/cluster", &exit);
  if (!cluster) return exit;
  Table table{{"cluster", Field(*cluster, "cluster_id")}, {}};
  const auto add = [&](const char* name, const std::string& value) {
    table.rows.push_back({name, value});
  };
  // Scripts select plain rows by their labels, so those labels are fixed.
  const bool plain = context.format() == Format::kPlain;
  add("nodes up", Field(*cluster, "nodes_up") + " of " + Field(*cluster, "nodes_total"));
  add("placement leader", Field(*cluster, "leader"));
  add("shards", Field(*cluster, "shards"));
  add(plain ? "copies wanted" : "replication target", Field(*cluster, "replicas"));
  add("shards healthy", Field(*cluster, "shards_healthy"));
  add("under-replicated", Field(*cluster, "shards_under_replicated"));
  if (Number(*cluster, "shards_missing_copies") > Number(*cluster, "shards_under_replicated")) {
    add(plain ? "lacking a copy" : "missing a replica", Field(*cluster, "shards_missing_copies"));
  }
  add("without leader", Field(*cluster, "shards_leaderless"));
  if (!plain && At(*cluster, "failures_tolerated").is_number()) {
    const double margin = Number(*cluster, "failures_tolerated");
    add("failures tolerated", margin < 0 ? "none; a shard cannot write" : FormatCount(margin));
  }
  add("moves active", Field(*cluster, "moves_active"));
  add("rebalance", Field(*cluster, "rebalance"));
  for (const char* other : {"repair", "drain"}) {
    if (Field(*cluster, other) == "off") add(other, "off");
  }
  if (plain) {
    add("spread", Field(*cluster, "spread"));
  } else {
    add("replica imbalance", FormatCount(100 * Number(*cluster, "spread")) +
                                 " % (max - min per disk, relative to the mean)");
  }
  add("format level", Field(*cluster, "format_level") + FormatLevelNote(*cluster));
  if (plain) add("cluster", Field(*cluster, "cluster_id"));  // a table has it as its heading
  if (Number(*cluster, "shards_compacting") > 0) {
    add("compacting", Field(*cluster, "shards_compacting") + " of the shards, after a split");
  }
  for (const json::value& split : List(*cluster, "splits_pending")) {
    add("split", Field(split, "reason"));
  }
  AddBackupRows(*cluster, table);
  for (const std::string& warning : ReplicationWarnings(*cluster)) add("WARNING", warning);
  for (const json::value& repair : List(*cluster, "repairs_pending")) {
    add("WARNING", Field(repair, "reason"));
  }
  for (const json::value& alarm : List(*cluster, "alarms")) {
    const std::string move = Number(alarm, "move") > 0 ? ", move " + Field(alarm, "move") : "";
    const bool of_a_shard = At(alarm, "kind").is_null();
    add("ALARM", (of_a_shard ? "shard " + Field(alarm, "shard") + move + ": " : "") +
                     DisplayField(alarm, "reason", context.format()));
  }
  return context.Show(*cluster, table);
}

// The figures of such a node are zeros or out of date.
bool IsSilent(const json::value& node) {
  const std::string state = Field(node, "state");
  return state == "suspect" || state == "dead" || state == "removed";
}

std::string DisksOf(const json::value& node, bool with_space) {
  std::string text;
  for (const json::value& disk : List(node, "disks")) {
    if (!text.empty()) text += ", ";
    text += Field(disk, "id") + ":" + Field(disk, "path");
    if (Field(disk, "state") != "ok") {
      text += " (" + Field(disk, "state") + ")";
    } else if (with_space && Number(disk, "capacity_bytes") > 0) {
      const double capacity = Number(disk, "capacity_bytes");
      const double used = std::min(Number(disk, "used_bytes"), capacity);  // by everybody
      text += " (" + FormatBytes(capacity - used) + " of " + FormatBytes(capacity) + " free)";
    }
  }
  return text.empty() ? "-" : text;
}

// "draining (9 min left)" under maintenance.
std::string StateOf(const json::value& node) {
  const double until = Number(node, "maintained_until");
  const double left =
      until / 1000 -
      std::chrono::duration<double>(std::chrono::system_clock::now().time_since_epoch()).count();
  const std::string state = Field(node, "state");
  return until > 0 && left > 0 ? state + " (" + FormatSeconds(left) + " left)" : state;
}

// Each node is asked itself, which works with every release and so during an upgrade.
void AddVersions(Context& context, json::value& nodes) {
  if (List(nodes, "nodes").empty()) return;
  for (json::value& node : nodes.at("nodes").as_array()) {
    if (!node.is_object()) continue;
    node.get_object()["version"] = nullptr;
    if (IsSilent(node)) continue;
    const std::string target = "/v1/admin/nodes/" + Field(node, "id") + ":inspect";
    // A node that has just died would take the whole timeout.
    const auto timeout = std::min<std::chrono::milliseconds>(context.timeout(), kDefaultTimeout);
    const auto reply = context.db().Admin("GET", target, {}, timeout);
    if (!reply) continue;
    boost::system::error_code ignored;
    node.get_object()["version"] = At(json::parse(reply->body, ignored), "version");
  }
}

int NodeList(Context& context) {
  int exit = kExitOk;
  auto nodes = Ask(context, "/v1/admin/nodes", &exit);
  if (!nodes) return exit;
  constexpr int kVersionColumn = 3;
  // Scripts rely on the columns of plain output.
  const bool with_versions = context.format() != Format::kPlain;
  if (with_versions) AddVersions(context, *nodes);
  Table table{{"ID", "NAME", "STATE", "RPC", "HTTP", "ZONE", "REPLICAS", "LEADERS", "BYTES",
               "OPS/S", "DISKS"},
              {}};
  for (const json::value& node : List(*nodes, "nodes")) {
    const bool known = context.format() != Format::kTable || !IsSilent(node);
    const bool marked = context.format() == Format::kTable && At(node, "ephemeral") == true;
    const std::string state = StateOf(node) + (marked ? ", ephemeral" : "");
    table.rows.push_back({Field(node, "id"), Field(node, "name"), state, Field(node, "rpc"),
                          Field(node, "http"), Field(node, "zone"), Field(node, "replicas"),
                          Field(node, "leaders"), known ? FormatBytes(Number(node, "bytes")) : "-",
                          known ? Field(node, "ops_per_s") : "-", DisksOf(node, known)});
    if (with_versions) {
      table.rows.back().insert(table.rows.back().begin() + kVersionColumn, Field(node, "version"));
    }
  }
  if (with_versions) table.columns.insert(table.columns.begin() + kVersionColumn, "VERSION");
  return context.Show(*nodes, table);
}

struct NodeArgs {
  std::vector<std::string> nodes;  // IDs or names
  std::string time;  // drain: maintenance for so long; empty: for good
  bool wait = false;
  bool safe = false;
};

int DrainTogether(Context& context, const NodeArgs& args) {
  if (!args.time.empty()) {
    return context.Fail(Error(Errc::kInvalidArgument, "--for takes one node at a time"));
  }
  int exit = kExitOk;
  const auto nodes = ResolveNodes(context, args.nodes, &exit);
  if (!nodes) return exit;
  const NodeChange change{"/v1/admin/nodes:drain",
                          json::object{{"nodes", json::array(nodes->begin(), nodes->end())}},
                          "nodes " + JoinIds(*nodes, ", ") + " are draining"};
  return ChangeBeforeStop(context, *nodes, change, args.wait, [&] {
    for (const std::uint32_t node : *nodes) {
      context.out.flush();
      if (exit == kExitOk) exit = AwaitDrain(context, node);
    }
    return exit;
  });
}

int DrainNode(Context& context, const NodeArgs& args) {
  if (args.nodes.size() > 1) return DrainTogether(context, args);
  int exit = kExitOk;
  const auto node = ResolveNode(context, args.nodes.front(), &exit);
  if (!node) return exit;
  const std::string number = std::to_string(*node);
  const std::string target = "/v1/admin/nodes/" + number + ":drain";
  if (args.time.empty()) {
    return ChangeBeforeStop(context, {*node}, {target, nullptr, "node " + number + " is draining"},
                            args.wait, [&] { return AwaitDrain(context, *node); });
  }
  const auto time = DurationOf("--for", args.time);
  if (!time) return context.Fail(time.error());
  const auto seconds = std::chrono::ceil<std::chrono::seconds>(*time).count();
  const char* const state = context.format() == Format::kPlain ? "" : " is in maintenance and";
  json::object body{{"for_s", seconds}};
  if (args.safe) body["safe"] = true;
  const std::string done = "node " + number + state + " gives up its leaderships for " + args.time;
  return ChangeBeforeStop(context, {*node}, {target, body, done}, args.wait,
                          [&] { return AwaitMaintenance(context, *node); });
}

// A failure at one node does not keep the others from their change. Returns the first one's status.
int ChangeEachNode(Context& context, const NodeArgs& args, const std::string& action,
                   const std::string& done) {
  int exit = kExitOk;
  const auto nodes = ResolveNodes(context, args.nodes, &exit);
  if (!nodes) return exit;
  json::array answers;
  for (const std::uint32_t node : *nodes) {
    // A removed node exits, so its snapshots are looked up first.
    const json::array snapshots = action == "remove" ? SnapshotsOn(context, {node}) : json::array();
    const std::string name = "node " + std::to_string(node);
    int status = kExitOk;
    auto answer = context.Admin("POST", "/v1/admin/nodes/" + std::to_string(node) + ":" + action,
                                {}, &status);
    if (exit == kExitOk) exit = status;
    if (!answer) continue;
    AddSnapshots(*answer, snapshots);
    if (context.json_wanted() && args.nodes.size() > 1) {
      answers.push_back(*answer);
    } else {
      const bool draining = At(*answer, "draining") == true;
      context.ShowDone(*answer, name + " " + (draining ? "is still draining" : done));
    }
    WarnOfSnapshots(context, snapshots, "removing " + name + " ends");
  }
  if (!answers.empty()) context.Show(json::object{{"results", answers}}, {});
  return exit;
}

void AddNodeAction(CLI::App* group, Context& context, const std::string& action,
                   const std::string& help, const std::string& done) {
  auto args = std::make_shared<NodeArgs>();
  auto* command = group->add_subcommand(action, help);
  command->add_option("NODE", args->nodes, "Node IDs or names, as shown by `decree node list`.")
      ->required();
  command->callback([&context, args, action, done] {
    context.run = [=](Context& c) { return ChangeEachNode(c, *args, action, done); };
  });
}

void AddDrain(CLI::App* group, Context& context) {
  auto args = std::make_shared<NodeArgs>();
  auto* drain = group->add_subcommand("drain", "Move all replicas off one or more nodes.");
  drain->add_option("NODE", args->nodes, "Node IDs or names, as shown by `decree node list`.")
      ->required();
  drain
      ->add_option("--for", args->time,
                   "Maintenance period, such as 10m. Only leaderships move, and the node's "
                   "replicas are not replaced during that time.")
      ->type_name("DURATION");
  drain->add_flag("--wait", args->wait,
                  "Show progress and an ETA until the node is drained. With --for, wait until it "
                  "leads no shard.");
  drain->add_flag("--safe", args->safe,
                  "Refuse if a shard could not write without this node and those in maintenance.")
      ->needs("--for");
  drain->callback(
      [&context, args] { context.run = [args](Context& c) { return DrainNode(c, *args); }; });
}

int CheckStop(Context& context, const std::vector<std::string>& names) {
  int exit = kExitOk;
  const auto nodes = ResolveNodes(context, names, &exit);
  if (!nodes) return exit;
  // First, because it may take a moment, and the verdict must be recent.
  const json::array snapshots = SnapshotsOn(context, *nodes);
  auto verdict =
      context.AdminGet("/v1/admin/nodes:check-stop?nodes=" + JoinIds(*nodes, ","), &exit);
  if (!verdict) return exit;
  AddSnapshots(*verdict, snapshots);
  context.ShowDone(*verdict, Field(*verdict, "reason"));
  WarnOfStop(context, *nodes, snapshots);
  return At(*verdict, "safe") == true ? kExitOk : kExitError;
}

void AddCheckStop(CLI::App* group, Context& context) {
  auto nodes = std::make_shared<std::vector<std::string>>();
  auto* command = group->add_subcommand(
      "check-stop", "Exit with 1 unless the cluster can write without these nodes.");
  command->add_option("NODE", *nodes, "Node IDs or names.")->required();
  command->callback(
      [&context, nodes] { context.run = [nodes](Context& c) { return CheckStop(c, *nodes); }; });
}

}  // namespace

void AddClusterCommands(CLI::App& app, Context& context) {
  app.add_subcommand("status", "Show a summary of cluster health.")->callback([&context] {
    context.run = ShowStatus;
  });
  auto* node = app.add_subcommand("node", "List, drain and remove nodes.");
  node->require_subcommand(1);
  node->add_subcommand("list", "List all nodes.")->callback([&context] { context.run = NodeList; });
  AddCheckStop(node, context);
  AddDrain(node, context);
  AddNodeAction(node, context, "undrain", "Allow nodes to receive replicas again.",
                "takes replicas again");
  AddNodeAction(node, context, "remove", "Remove nodes from the cluster permanently.",
                "is being removed");
}

}  // namespace decree::cli

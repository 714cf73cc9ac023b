// node list|check-stop|drain|undrain|remove
#include <cmath>
#include <iostream>

#include "client/cli/commands/await_moves.h"
#include "client/cli/commands/node_names.h"
#include "client/cli/commands/snapshot_list.h"
#include "client/cli/commands/who_answers.h"
#include "client/cli/context.h"

namespace decree::cli {
namespace {

// The figures of such a node are zeros or out of date.
bool IsSilent(const admin::Node& node) {
  return node.state == "suspect" || node.state == "dead" || node.removed();
}

std::string DisksOf(const admin::Node& node, bool with_space) {
  std::string text;
  for (const admin::Disk& disk : node.disks) {
    if (!text.empty()) text += ", ";
    text += CellText(disk.id) + ":" + CellText(disk.path);
    if (disk.state != "ok") {
      text += " (" + disk.state + ")";
    } else if (with_space && disk.capacity_bytes > 0) {
      const std::uint64_t used = std::min(disk.used_bytes, disk.capacity_bytes);  // by everybody
      text += " (" + FormatBytes(disk.capacity_bytes - used) + " of " +
              FormatBytes(disk.capacity_bytes) + " free)";
    }
  }
  return CellText(text);
}

// "draining (9 min left)" under maintenance.
std::string StateOf(const admin::Node& node) {
  const double left =
      static_cast<double>(node.maintained_until.value_or(0)) / 1000 -
      std::chrono::duration<double>(std::chrono::system_clock::now().time_since_epoch()).count();
  return left > 0 ? node.state + " (" + FormatSeconds(left) + " left)" : node.state;
}

// Each node is asked itself, which works with every release and so during an upgrade.
std::optional<std::string> VersionOf(Context& context, const admin::Node& node) {
  if (IsSilent(node)) return std::nullopt;
  // A node that has just died would take the whole timeout.
  const auto timeout = std::min<std::chrono::milliseconds>(context.timeout(), kDefaultTimeout);
  const auto itself = bulk::CallAdmin<admin::NodeItself>(
      context.db(), "GET", "nodes/" + CellText(node.id) + ":inspect", nullptr, timeout);
  return itself ? std::optional(itself->version) : std::nullopt;
}

int NodeList(Context& context) {
  int exit = kExitOk;
  const auto listed = AskPlacementLeader<admin::Nodes>(context, "/v1/admin/nodes", &exit);
  if (!listed) return exit;
  constexpr int kVersionColumn = 3;
  // Scripts rely on the columns of plain output.
  const bool with_versions = context.format() != Format::kPlain;
  Table table{{"ID", "NAME", "STATE", "RPC", "HTTP", "ZONE", "REPLICAS", "LEADERS", "BYTES",
               "OPS/S", "DISKS"},
              {}};
  json::array versioned;
  for (const admin::Node& node : listed->nodes) {
    const bool known = context.format() != Format::kTable || !IsSilent(node);
    const bool marked = context.format() == Format::kTable && node.ephemeral;
    const std::string state = StateOf(node) + (marked ? ", ephemeral" : "");
    table.rows.push_back({CellText(node.id), CellText(node.name), state, CellText(node.rpc),
                          CellText(node.http), CellText(node.zone), CellText(node.replicas),
                          CellText(node.leaders), known ? FormatBytes(node.bytes) : "-",
                          known ? CellText(node.ops_per_s) : "-", DisksOf(node, known)});
    if (!with_versions) continue;
    const std::optional<std::string> version = VersionOf(context, node);
    table.rows.back().insert(table.rows.back().begin() + kVersionColumn, CellText(version));
    versioned.emplace_back(ToJson(node)).as_object().emplace("version", ToJson(version));
  }
  if (with_versions) table.columns.insert(table.columns.begin() + kVersionColumn, "VERSION");
  return context.Show(json::object{{"nodes", std::move(versioned)}}, table);
}

struct NodeArgs {
  std::vector<std::string> nodes;  // IDs or names
  std::string time;  // drain: maintenance for so long; empty: for good
  bool wait = false;
  bool force = false;
  bool dry_run = false;
};

// The previous release takes `safe` only for maintenance, where its default is false.
json::object WithRiskOptions(json::object body, const NodeArgs& args) {
  if (args.force || !args.time.empty()) body.emplace("safe", !args.force);
  if (args.dry_run) body.emplace("dry_run", true);
  return body;
}

int DrainOrShowRisk(Context& context, const NodeIds& nodes, NodeChange change, const NodeArgs& args,
                    const std::function<int()>& wait) {
  change.body = WithRiskOptions(std::move(change.body.as_object()), args);
  if (!args.dry_run) return ChangeBeforeStop(context, nodes, change, args.wait, wait);
  int exit = kExitOk;
  auto answer = context.Admin("POST", change.target, change.body, &exit);
  if (!answer) return exit;
  if (answer->warning && !args.force) *answer->warning += "; this needs --force";
  return context.ShowDone(answer->json, CellText(answer->survives), *answer);
}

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
  return DrainOrShowRisk(context, *nodes, change, args, [&] {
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
    return DrainOrShowRisk(context, {*node},
                           {target, json::object(), "node " + number + " is draining"}, args,
                           [&] { return AwaitDrain(context, *node); });
  }
  const auto time = DurationOf("--for", args.time);
  if (!time) return context.Fail(time.error());
  const auto seconds = std::chrono::ceil<std::chrono::seconds>(*time).count();
  const char* const state = context.format() == Format::kPlain ? "" : " is in maintenance and";
  const json::object body{{"for_s", seconds}};
  const std::string done = "node " + number + state + " gives up its leaderships for " + args.time;
  return DrainOrShowRisk(context, {*node}, {target, body, done}, args,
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
    const SnapshotList snapshots =
        action == "remove" ? SnapshotsOn(context, {node}) : SnapshotList();
    const std::string name = "node " + std::to_string(node);
    int status = kExitOk;
    auto answer = context.Admin("POST", "/v1/admin/nodes/" + std::to_string(node) + ":" + action,
                                {}, &status);
    if (exit == kExitOk) exit = status;
    if (!answer) continue;
    AddSnapshots(answer->json, snapshots);
    if (context.json_wanted() && args.nodes.size() > 1) {
      answers.push_back(answer->json);
    } else {
      const bool draining = answer->draining.value_or(false);
      context.ShowDone(answer->json, name + " " + (draining ? "is still draining" : done), *answer);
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
  drain->add_flag("--force", args->force,
                  "Go ahead although it ends a quorum, or the tolerance of a zone's loss.");
  drain->add_flag("--safe")
      ->description("Refuse in those cases. This is the default.")
      ->excludes("--force");
  drain->add_flag("--dry-run", args->dry_run, "Only say what the cluster would still survive.")
      ->excludes("--wait");
  drain->callback(
      [&context, args] { context.run = [args](Context& c) { return DrainNode(c, *args); }; });
}

int CheckStop(Context& context, const std::vector<std::string>& names) {
  int exit = kExitOk;
  const auto nodes = ResolveNodes(context, names, &exit);
  if (!nodes) return exit;
  // First, because it may take a moment, and the verdict must be recent.
  const SnapshotList snapshots = SnapshotsOn(context, *nodes);
  auto verdict = context.AdminGet<admin::StopCheck>(
      "/v1/admin/nodes:check-stop?nodes=" + JoinIds(*nodes, ","), &exit);
  if (!verdict) return exit;
  AddSnapshots(verdict->json, snapshots);
  context.ShowDone(verdict->json, verdict->reason);
  WarnOfStop(context, *nodes, snapshots);
  return verdict->safe ? kExitOk : kExitError;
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

// disk drain|undrain|remove
#include <filesystem>
#include <iostream>

#include "client/cli/commands/await_moves.h"
#include "client/cli/commands/node_names.h"
#include "client/cli/commands/snapshot_list.h"
#include "client/cli/context.h"

namespace decree::cli {
namespace {

struct DiskArgs {
  std::string node;
  std::string disk;  // path or ID
  bool wait = false;
};

// The path is on another machine, so only its text can be compared.
bool IsSameDirectory(const std::filesystem::path& a, const std::filesystem::path& b) {
  return (a / "").lexically_normal() == (b / "").lexically_normal();
}

// A directory that was emptied is a new disk with the path of the old one.
std::optional<std::uint32_t> ResolveDisk(Context& context, const std::string& node,
                                         const std::string& name, int* exit) {
  const auto nodes = context.AdminGet<admin::Nodes>("/v1/admin/nodes", exit);
  if (!nodes) return std::nullopt;
  std::string known;
  std::vector<const admin::Disk*> matches;
  for (const admin::Node& candidate : nodes->nodes) {
    if (CellText(candidate.id) != node) continue;
    for (const admin::Disk& disk : candidate.disks) {
      known += (known.empty() ? "" : ", ") + CellText(disk.id) + ":" + CellText(disk.path) + " (" +
               disk.state + ")";
      if (CellText(disk.id) == name || IsSameDirectory(disk.path, name)) matches.push_back(&disk);
    }
  }
  if (matches.size() > 1)
    std::erase_if(matches, [](const admin::Disk* disk) { return disk->state == "removed"; });
  if (matches.size() == 1) return matches[0]->id;
  if (known.empty()) {
    *exit = context.FailWith(kExitNotFound, "node " + node + " does not exist",
                             "see `decree node list`");
  } else {
    *exit = context.FailWith(matches.empty() ? kExitNotFound : kExitUsage,
                             "node " + node +
                                 (matches.empty() ? " has no disk '" : " has several disks '") +
                                 Excerpt(name) + "'",
                             "give the ID or the path of one of these: " + known);
  }
  return std::nullopt;
}

int ChangeDisk(Context& context, const DiskArgs& args, const std::string& action,
               const std::string& done) {
  int exit = kExitOk;
  const auto node = ResolveNode(context, args.node, &exit);
  if (!node) return exit;
  const std::string id = std::to_string(*node);
  const auto disk = ResolveDisk(context, id, args.disk, &exit);
  if (!disk) return exit;
  const NodeChange change{.target = "/v1/admin/nodes/" + id + ":" + action + "-disk",
                          .body = json::object{{"disk", *disk}},
                          .done = "disk " + std::to_string(*disk) + " of node " + id + " " + done};
  if (action == "undrain") return context.AdminDo("POST", change.target, change.body, change.done);
  // The last step of retiring a disk is a restart, which ends the snapshots on all of its disks.
  return ChangeBeforeStop(context, {*node}, change, args.wait,
                          [&] { return AwaitDrain(context, *node, disk); });
}

}  // namespace

void AddDiskCommands(CLI::App& app, Context& context) {
  auto* group = app.add_subcommand("disk", "Drain and remove single disks.");
  group->require_subcommand(1);
  const auto args = std::make_shared<DiskArgs>();
  const auto add = [&](const char* action, const char* help, const char* done) {
    auto* command = group->add_subcommand(action, help);
    command->add_option("NODE", args->node, "Node ID or name.")->required();
    command
        ->add_option("DIR", args->disk,
                     "Data directory or disk ID, as shown by `decree node list`.")
        ->required();
    return command->callback([=, &context] {
      context.run = [=](Context& c) { return ChangeDisk(c, *args, action, done); };
    });
  };
  add("drain", "Move all replicas off a disk.", "is draining")
      ->add_flag("--wait", args->wait, "Show progress and an ETA until the disk is drained.");
  add("undrain", "Allow a disk to receive replicas again.", "takes replicas again");
  add("remove", "Remove an empty disk from the cluster permanently.",
      "is removed; restart the node without that directory");
}

}  // namespace decree::cli

// shard list|show|split|transfer-leader
#include <iostream>

#include "client/cli/commands/move_commands.h"
#include "client/cli/commands/node_names.h"
#include "client/cli/commands/split_to.h"
#include "client/cli/context.h"

namespace decree::cli {
namespace {

// "1* 2 3 +4": the leader has a star, learners a plus.
std::string ReplicasOf(const admin::Shard& shard) {
  std::string text;
  for (const admin::Replica& replica : shard.replicas) {
    if (!text.empty()) text += ' ';
    if (!replica.votes()) text += '+';
    text += CellText(replica.node);
    if (replica.node == shard.leader) text += '*';
  }
  return CellText(text);
}

int ShardList(Context& context) {
  int exit = kExitOk;
  const auto listed = context.AdminGet<admin::Shards>("/v1/admin/shards", &exit);
  if (!listed) return exit;
  Table table{{"SHARD", "EPOCH", "LEADER", "NODES", "KEYS", "BYTES", "OPS/S"}, {}};
  for (const admin::Shard& shard : listed->shards) {
    table.rows.push_back({CellText(shard.id), CellText(shard.epoch), CellText(shard.leader),
                          ReplicasOf(shard), FormatCount(shard.keys), FormatBytes(shard.bytes),
                          CellText(shard.ops_per_s)});
  }
  return context.Show(listed->json, table);
}

int ShardShow(Context& context, const std::string& name) {
  int exit = kExitOk;
  const auto shard = context.AdminGet<admin::Shard>("/v1/admin/shards/" + name, &exit);
  if (!shard) return exit;
  if (!context.json_wanted() && context.format() == Format::kTable) {
    context.out << "shard " << CellText(shard->id) << ", epoch " << shard->epoch << ", hashes "
                << CellText(shard->hash_start) << ".." << CellText(shard->hash_end) << ", "
                << FormatCount(shard->keys) << " keys, " << FormatBytes(shard->bytes) << '\n';
  }
  Table table{{"REPLICA", "NODE", "DISK", "ROLE", "LEADER", "APPLIED"}, {}};
  for (const admin::Replica& replica : shard->replicas) {
    table.rows.push_back({CellText(replica.replica), CellText(replica.node), CellText(replica.disk),
                          CellText(replica.role), replica.node == shard->leader ? "yes" : "no",
                          CellText(replica.applied)});
  }
  return context.Show(shard->json, table);
}

struct ShardArgs {
  std::string shard;
  std::string to;
  std::uint32_t count = 0;
  bool watch = false;
};

int ShardSplit(Context& context, const ShardArgs& args) {
  if (args.count != 0) return SplitTo(context, {args.count, args.watch});
  int exit = kExitOk;
  const auto move =
      context.Admin("POST", "/v1/admin/shards/" + args.shard + ":split", json::value(), &exit);
  return move ? ReportStartedMove(context, *move, args.watch) : exit;
}

void AddShardSplit(CLI::App* group, Context& context) {
  auto args = std::make_shared<ShardArgs>();
  auto* split = group->add_subcommand(
      "split", "Split a shard in two while it serves requests. This cannot be undone.");
  split->add_option("SHARD", args->shard, "Shard number.")->check(ShardNames());
  split->add_option("--to", args->count, "Split the largest shards until there are at least N.")
      ->type_name("N")
      ->check(CLI::Range(1U, kMaxShards))
      ->excludes("SHARD");
  split->add_flag("--watch", args->watch,
                  "Show progress until the split ends. Exit with status 1 if it is rolled back. "
                  "With --to, also wait until the disk space is free again.");
  split->callback([&context, args] {
    if (args->shard.empty() && args->count == 0) throw CLI::RequiredError("SHARD or --to");
    context.run = [args](Context& c) { return ShardSplit(c, *args); };
  });
}

}  // namespace

void AddShardCommands(CLI::App& app, Context& context) {
  auto args = std::make_shared<ShardArgs>();
  auto* shard = app.add_subcommand("shard", "Inspect and split shards, and transfer leadership.");
  shard->require_subcommand(1);
  shard->add_subcommand("list", "List all shards (* leader, + learner).")->callback([&context] {
    context.run = ShardList;
  });
  auto* show = shard->add_subcommand("show", "Show a shard and its replicas.");
  show->add_option("SHARD", args->shard, "Shard number, or \"placement\".")
      ->required()
      ->check(ShardNames());
  show->callback(
      [&context, args] { context.run = [args](Context& c) { return ShardShow(c, args->shard); }; });
  AddShardSplit(shard, context);
  auto* transfer =
      shard->add_subcommand("transfer-leader", "Transfer a shard's leadership to another node.");
  transfer->add_option("SHARD", args->shard, "Shard number, or \"placement\".")
      ->required()
      ->check(ShardNames());
  transfer->add_option("--to", args->to, "ID or name of a node that holds a voter of the shard.")
      ->type_name("NODE")
      ->required();
  transfer->callback([&context, args] {
    context.run = [args](Context& c) {
      int exit = kExitOk;
      const auto to = ResolveNode(c, args->to, &exit);
      if (!to) return exit;
      const json::value body = json::object{{"to", *to}};
      const char* const state =
          c.format() == Format::kPlain ? ": leadership goes" : ": transferring leadership";
      return c.AdminDo("POST", "/v1/admin/shards/" + args->shard + ":transfer-leader", body,
                       "shard " + args->shard + state + " to node " + std::to_string(*to));
    };
  });
}

}  // namespace decree::cli

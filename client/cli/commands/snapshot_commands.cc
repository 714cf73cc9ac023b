// snapshot list|release
#include <iostream>
#include <memory>
#include <vector>

#include "client/bulk/start_operation.h"
#include "client/cli/commands/admin_poll.h"
#include "client/cli/commands/snapshot_list.h"
#include "client/cli/context.h"
#include "client/src/call.h"
#include "kv/routing/read_snapshots.h"

namespace decree::cli {
namespace {

bool LacksSnapshotRoute(const Result<AdminReply>& reply) {
  return reply && ExitOfStatus(reply->status) == kExitNotFound;
}

// During an upgrade, the endpoint and the placement leader may both lack the route.
Result<AdminReply> AskAnUpgradedNode(Context& context, const char* method) {
  Result<AdminReply> reply = context.db().Admin(method, kAdminSnapshots, {}, context.patience());
  if (!LacksSnapshotRoute(reply)) return reply;
  const auto nodes = PollAdminOnce<admin::Nodes>(context, "GET", "/v1/admin/nodes");
  if (!nodes) return nodes.error();
  for (const admin::Node& node : nodes->nodes) {
    Result<ClientOptions> options = context.ConnectOptions();
    if (!options || node.removed()) continue;
    options->endpoints = {node.rpc};
    Result<Client> client = Client::Connect(*options);
    if (!client) continue;
    reply = client->Admin(method, kAdminSnapshots, {}, context.timeout());
    if (reply && !LacksSnapshotRoute(reply)) return reply;
  }
  return Error(Errc::kImpossible, "no node that can list snapshots answered; upgrade the nodes");
}

void WarnOfUnanswered(Context& context, const std::vector<admin::UnansweredNode>& nodes,
                      const char* consequence) {
  context.out.flush();
  for (const admin::UnansweredNode& node : nodes) {
    context.err << "warning: " << Printable(node.detail) << "; " << consequence << '\n';
  }
}

int ListSnapshots(Context& context) {
  int exit = kExitOk;
  const auto list = context.AdminAnswer<admin::Snapshots>(AskAnUpgradedNode(context, "GET"), &exit);
  if (!list) return exit;
  context.Show(list->json, SnapshotTable(list->snapshots));
  if (list->note) context.Note(*list->note);
  WarnOfUnanswered(context, list->unanswered, "snapshots that only it holds are not listed");
  return kExitOk;
}

int ReleaseAllSnapshots(Context& context) {
  int exit = kExitOk;
  const auto answer =
      context.AdminAnswer<admin::ReleasedSnapshots>(AskAnUpgradedNode(context, "DELETE"), &exit);
  if (!answer) return exit;
  context.ShowDone(answer->json, "released " + CountOfSnapshots(answer->released));
  WarnOfUnanswered(context, answer->unanswered, "it may keep snapshots until they expire");
  return kExitOk;
}

// This is the release of any client, so it needs no more rights than that.
int ReleaseSnapshots(Context& context, const std::vector<std::string>& texts) {
  if (texts.empty()) {
    return context.FailWith(kExitUsage, "give the IDs of snapshots, or --all",
                            "see `decree snapshot list`");
  }
  std::vector<std::shared_ptr<const ReadSnapshotId>> ids;
  for (const std::string& text : texts) {
    Result<ReadSnapshotId> id = ReadSnapshotId::Parse(text);
    if (!id) {
      return context.FailWith(kExitUsage, "'" + Excerpt(text) + "' is not the ID of a snapshot",
                              "see `decree snapshot list`");
    }
    ids.push_back(std::make_shared<const ReadSnapshotId>(*std::move(id)));
  }
  for (const auto& id : ids) {
    const OperationResult result =
        bulk::StartOperation(context.db(), ReleaseSnapshotOperation(id)).get();
    if (result.code != Errc::kOk) return context.Fail(detail::ToError(result));
  }
  return context.ShowDone(json::object{{"released", ids.size()}},
                          "released " + CountOfSnapshots(ids.size()));
}

}  // namespace

void AddSnapshotCommands(CLI::App& app, Context& context) {
  auto* group = app.add_subcommand("snapshot", "List and release read snapshots.");
  group->require_subcommand(1);
  group
      ->add_subcommand("list",
                       "List the read snapshots, the oldest first.\n"
                       "Without the role admin, IDs and owners are shown only for your own.")
      ->callback([&context] { context.run = ListSnapshots; });
  auto ids = std::make_shared<std::vector<std::string>>();
  auto* release =
      group->add_subcommand("release",
                            "End read snapshots. Programs that still read them get an error.\n"
                            "Releasing a snapshot that has already ended succeeds.");
  release->add_option("ID", *ids, "Snapshot IDs, as shown by `decree snapshot list`.");
  auto all = std::make_shared<bool>(false);
  release->add_flag("--all", *all, "End every snapshot. Needs the role admin.")->excludes("ID");
  release->callback([&context, ids, all] {
    context.run = [=](Context& c) {
      return *all ? ReleaseAllSnapshots(c) : ReleaseSnapshots(c, *ids);
    };
  });
}

}  // namespace decree::cli

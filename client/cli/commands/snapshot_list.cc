#include "client/cli/commands/snapshot_list.h"

#include <algorithm>
#include <iostream>

#include "client/cli/command_tree.h"
#include "client/cli/commands/admin_poll.h"

namespace decree::cli {
namespace {

json::array FindSnapshots(Context& context, const std::string& query,
                          const std::function<bool(const json::value&)>& matters) {
  json::array found;
  if (const auto list = PollAdminOnce(context, "GET", kAdminSnapshots + query)) {
    std::ranges::copy_if(List(*list, "snapshots"), std::back_inserter(found), matters);
  }
  return found;
}

}  // namespace

Table SnapshotTable(const json::array& snapshots) {
  Table table{{"ID", "PREFIX", "AGE", "TTL", "OWNER", "MEMORY", "NODES"}, {}, "No snapshots."};
  for (const json::value& snapshot : snapshots) {
    std::vector<std::string> nodes;
    for (const json::value& node : List(snapshot, "nodes")) nodes.push_back(JsonText(node));
    table.rows.push_back({Field(snapshot, "id"), Field(snapshot, "prefix"),
                          FormatSeconds(Number(snapshot, "age_s")),
                          FormatSeconds(Number(snapshot, "ttl_s")), Field(snapshot, "owner"),
                          FormatBytes(Number(snapshot, "memory_bytes")), Joined(nodes, ",")});
  }
  return table;
}

std::string CountOfSnapshots(double count) {
  return FormatCount(count) + (count == 1 ? " snapshot" : " snapshots");
}

json::array SnapshotsOn(Context& context, const NodeIds& nodes) {
  const auto is_named = [&nodes](const json::value& holder) {
    return std::ranges::any_of(nodes, [&](std::uint32_t node) { return holder == node; });
  };
  return FindSnapshots(context, "", [&](const json::value& snapshot) {
    return std::ranges::any_of(List(snapshot, "nodes"), is_named);
  });
}

json::array SnapshotsWithOldData(Context& context, const std::string& shard) {
  if (shard == "placement") return {};
  return FindSnapshots(context, shard.empty() ? "" : "?shard=" + shard,
                       [](const json::value& one) { return At(one, "keeps_old_data") == true; });
}

void AddSnapshots(json::value& answer, const json::array& snapshots) {
  if (!snapshots.empty() && answer.is_object()) answer.get_object()["snapshots"] = snapshots;
}

void WarnOfSnapshots(Context& context, const json::array& snapshots, const std::string& effect) {
  constexpr std::size_t kMaxNamed = 10;
  if (snapshots.empty()) return;
  Table table = SnapshotTable(snapshots);
  table.rows.resize(std::min(table.rows.size(), kMaxNamed));
  context.out.flush();
  context.err << "warning: " << effect << ' '
              << CountOfSnapshots(static_cast<double>(snapshots.size())) << ":\n";
  PrintTable(context.err, Format::kTable, table);
  if (snapshots.size() > kMaxNamed) context.err << "see `decree snapshot list` for the others\n";
}

void WarnOfStop(Context& context, const NodeIds& nodes, const json::array& snapshots) {
  const std::string noun = nodes.size() == 1 ? "node " : "nodes ";
  WarnOfSnapshots(context, snapshots, "stopping " + noun + JoinIds(nodes, ", ") + " would end");
}

int ChangeBeforeStop(Context& context, const NodeIds& nodes, const NodeChange& change, bool waits,
                     const std::function<int()>& wait) {
  json::array snapshots = SnapshotsOn(context, nodes);
  int exit = kExitOk;
  auto answer = context.Admin("POST", change.target, change.body, &exit);
  if (!answer) return exit;
  AddSnapshots(*answer, snapshots);
  context.ShowDone(*answer, change.done);
  if (waits) {
    context.out.flush();
    exit = wait();
    if (exit != kExitOk) return exit;
    snapshots = SnapshotsOn(context, nodes);
  }
  WarnOfStop(context, nodes, snapshots);
  return kExitOk;
}

}  // namespace decree::cli

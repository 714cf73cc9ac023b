#include "client/cli/commands/snapshot_list.h"

#include <algorithm>
#include <iostream>

#include "client/cli/commands/admin_poll.h"

namespace decree::cli {
namespace {

SnapshotList FindSnapshots(Context& context, const std::string& query,
                           const std::function<bool(const admin::Snapshot&)>& matters) {
  SnapshotList found;
  if (const auto list = PollAdminOnce<admin::Snapshots>(context, "GET", kAdminSnapshots + query)) {
    std::ranges::copy_if(list->snapshots, std::back_inserter(found), matters);
  }
  return found;
}

}  // namespace

Table SnapshotTable(const SnapshotList& snapshots) {
  Table table{{"ID", "PREFIX", "AGE", "TTL", "OWNER", "MEMORY", "NODES"}, {}, "No snapshots."};
  for (const admin::Snapshot& snapshot : snapshots) {
    table.rows.push_back(
        {CellText(snapshot.id), CellText(snapshot.prefix), FormatSeconds(snapshot.age_s),
         FormatSeconds(snapshot.ttl_s), CellText(snapshot.owner),
         FormatBytes(static_cast<double>(snapshot.memory_bytes)), JoinIds(snapshot.nodes, ",")});
  }
  return table;
}

std::string CountOfSnapshots(std::uint64_t count) {
  return FormatCount(static_cast<double>(count)) + (count == 1 ? " snapshot" : " snapshots");
}

SnapshotList SnapshotsOn(Context& context, const NodeIds& nodes) {
  return FindSnapshots(context, "", [&nodes](const admin::Snapshot& snapshot) {
    return std::ranges::find_first_of(snapshot.nodes, nodes) != snapshot.nodes.end();
  });
}

SnapshotList SnapshotsWithOldData(Context& context, const std::string& shard) {
  if (shard == "placement") return {};
  return FindSnapshots(context, shard.empty() ? "" : "?shard=" + shard,
                       &admin::Snapshot::keeps_old_data);
}

void AddSnapshots(json::value& answer, const SnapshotList& snapshots) {
  if (!snapshots.empty()) answer.as_object().emplace("snapshots", ToJson(snapshots));
}

void WarnOfSnapshots(Context& context, const SnapshotList& snapshots, const std::string& effect) {
  constexpr std::size_t kMaxNamed = 10;
  if (snapshots.empty()) return;
  Table table = SnapshotTable(snapshots);
  table.rows.resize(std::min(table.rows.size(), kMaxNamed));
  context.out.flush();
  context.err << "warning: " << effect << ' ' << CountOfSnapshots(snapshots.size()) << ":\n";
  PrintTable(context.err, Format::kTable, table);
  if (snapshots.size() > kMaxNamed) context.err << "see `decree snapshot list` for the others\n";
}

void WarnOfStop(Context& context, const NodeIds& nodes, const SnapshotList& snapshots) {
  const std::string noun = nodes.size() == 1 ? "node " : "nodes ";
  WarnOfSnapshots(context, snapshots, "stopping " + noun + JoinIds(nodes, ", ") + " would end");
}

int ChangeBeforeStop(Context& context, const NodeIds& nodes, const NodeChange& change, bool waits,
                     const std::function<int()>& wait) {
  SnapshotList snapshots = SnapshotsOn(context, nodes);
  int exit = kExitOk;
  auto answer = context.Admin("POST", change.target, change.body, &exit);
  if (!answer) return exit;
  AddSnapshots(answer->json, snapshots);
  // Not Context::Note, because a script's log needs it too.
  if (answer->survives && !answer->warning && !context.json_wanted()) {
    context.err << "note: " << Printable(*answer->survives) << '\n';
  }
  context.ShowDone(answer->json, change.done, *answer);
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

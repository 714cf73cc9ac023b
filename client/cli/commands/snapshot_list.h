// Shows read snapshots, and names those that another command concerns. The lookups only add to a
// command's output, so one that fails finds nothing.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "client/cli/commands/node_names.h"
#include "client/cli/context.h"
#include "kv/json/admin_store.h"

namespace decree::cli {

inline constexpr char kAdminSnapshots[] = "/v1/admin/snapshots";

using SnapshotList = std::vector<admin::Snapshot>;

Table SnapshotTable(const SnapshotList& snapshots);
std::string CountOfSnapshots(std::uint64_t count);  // "2 snapshots"

// Those that end if one of the nodes stops.
SnapshotList SnapshotsOn(Context& context, const NodeIds& nodes);
// Those that keep a compaction from freeing space. `shard` is empty for all shards.
SnapshotList SnapshotsWithOldData(Context& context, const std::string& shard);

// These three do nothing if there is no snapshot.
void AddSnapshots(json::value& answer, const SnapshotList& snapshots);
// Prints "warning: EFFECT 2 snapshots:" and the oldest of them to standard error.
void WarnOfSnapshots(Context& context, const SnapshotList& snapshots, const std::string& effect);
void WarnOfStop(Context& context, const NodeIds& nodes, const SnapshotList& snapshots);

struct NodeChange {
  std::string target;
  json::value body;
  std::string done;  // as in Context::AdminDo
};
// Posts a change after which an operator stops the nodes. If `waits`, it then runs `wait`, which
// returns an exit status. At the end it names the snapshots that the stop would end.
int ChangeBeforeStop(Context& context, const NodeIds& nodes, const NodeChange& change, bool waits,
                     const std::function<int()>& wait);

}  // namespace decree::cli

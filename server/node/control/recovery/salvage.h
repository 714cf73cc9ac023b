// Saves the data of a stopped single node with damaged files, which no peer could repair.
//
// Nothing is changed without `accept_loss`. With it, the report and the damaged files are kept
// before the first change. Each replica then changes atomically, so a salvage that a crash has cut
// off can be repeated, and until then a start still refuses the replicas that are left. A damaged
// log is replaced last, so no start runs without the writes that could be saved from it.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "kv/base/time.h"
#include "kv/engine/offline_disk.h"

namespace decree::node {

struct SalvageOptions {
  bool accept_loss = false;
  std::optional<std::set<ShardId>> only;  // none: all shards
  WallMs now_ms = 0;
};

struct SalvageOutcome {
  bool has_peers = false;  // nothing was judged
  bool found_damage = false;
  std::vector<ShardId> lost;  // that may lose data, in order; the placement group too
  std::string report;
};

// `disks` are the node's directories.
Result<SalvageOutcome> Salvage(const std::vector<store::OfflineDisk*>& disks,
                               const SalvageOptions& options);

}  // namespace decree::node

// Reads all data directories of a stopped node that has no peers. It changes no file. Metadata and
// identities that were lost are rebuilt in the disks' memory, from the placement group's state.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "kv/upgrade/old_levels.h"
#include "server/node/control/recovery/replica_inspection.h"

namespace decree::node {

struct InspectedNode {
  std::vector<store::OfflineDisk*> disks;
  Identity identity;
  // The placement group's, or else the one that was saved last. It has no shards if the node never
  // served.
  ShardMap map;
  rebalance::TokenList tokens;
  FormatLevel format_level = kUnrecordedLevel;
  std::vector<std::pair<store::OfflineDisk*, Error>> damaged_metadata;
  std::vector<InspectedReplica> replicas;
};

// None: the node has peers, and its own files cannot tell what is lost. kCorruption: too little is
// left to say who the node is.
Result<std::optional<InspectedNode>> InspectNode(const std::vector<store::OfflineDisk*>& disks);

}  // namespace decree::node

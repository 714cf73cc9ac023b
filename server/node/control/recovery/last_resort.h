// What a node does on its disks, while it does not run, when the majority of shards is lost for
// good (consensus/alone.h). When it runs again, the placement leader finds shards in epochs that no
// move has begun, and notes in the decree log who was given up (MapReconciler::FollowLogs).
//
// No node can decide by itself: its copy may be an old one, of members that the shard has long
// left. So each one that is left surveys what it has, and all judge by the same surveys.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "consensus/alone.h"
#include "server/node/control/state/catalogs.h"

namespace decree::node {

struct Survey {
  NodeId node;
  ShardMap map;  // the newest that it has
  std::map<ShardId, consensus::Standing> voters;  // and learners
  TrailingVector<ShardRange> ranges = {};  // of its replicas that have split, of all shards
  DECREE_FIELDS(node, map, voters, ranges)
};

struct LoneReplica {
  ReplicaKey key;
  consensus::LoneEpoch epoch;
  // Set if its shard has no replica left. It must first be copied from this one, which has the same
  // disk and replica id and is older than the split (last_resort_copy.h).
  std::optional<ReplicaKey> source = {};
};

struct Loss {
  std::set<NodeId> nodes;                 // lost for good
  std::optional<std::set<ShardId>> only;  // none: of all shards
  std::set<NodeId> left;                  // as a person says: an old map does not know them all
  std::vector<Survey> surveys;            // of those, this one's too
  WallMs now_ms = 0;                      // the wall time of the recovery
};

// The state with which a replica would start.
Result<consensus::Recovered> ReadReplica(store::Disk& disk, const ReplicaShell& shell);
// Adds what is on this disk. Only the shards that `loss` is about must be readable.
Status AddToSurvey(store::Disk& disk, const Loss& loss, Survey& survey);
// Nodes that are neither lost nor surveyed: while there are any, nothing may be done.
std::set<NodeId> Unheard(const Loss& loss);
// Whether the shard is selected and no survey has a replica of it, even from before a split.
bool IsMissing(ShardId shard, const Loss& loss);
std::vector<ShardId> FindMissing(const Loss& loss);
// The replicas of this disk that have to go on alone: of a shard's members that are left the one
// that is furthest, if its majority is among the lost.
Result<std::vector<LoneReplica>> FindLone(store::Disk& disk, const Loss& loss);
// `done` hears the outcome of each before the disk is closed.
void GoOnAlone(store::Disk& disk, const std::vector<LoneReplica>& lone,
               const std::function<void(Status)>& done);

}  // namespace decree::node

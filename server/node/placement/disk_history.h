// The evidence that a data directory was replaced by an older copy of itself
// (docs/internals/consensus.md, "Restored disks"). Pure.
//
// A disk stores a stamp that advances at every start and while its node applies slots. A stamp is
// durable before a peer hears of it, so no crash can make a disk forget one that a peer knows.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "kv/api/shard_map.h"
#include "kv/base/codec.h"

namespace decree::node {

struct DiskStamp {
  std::uint64_t run = 0;    // advances at every start
  std::uint64_t token = 0;  // random: a restored disk uses run numbers again
  std::uint64_t count = 0;  // advances within the run
  auto operator<=>(const DiskStamp&) const = default;
  DECREE_FIELDS(run, token, count)
};

// The last stamp of each recent run, oldest first.
using DiskRuns = std::vector<DiskStamp>;
using DiskStamps = std::map<Incarnation, DiskStamp>;

// False if a disk with these runs has forgotten `stamp`. A stamp from before the oldest run is no
// evidence.
bool Remembers(const DiskRuns& runs, const DiskStamp& stamp);
void BeginRun(DiskRuns& runs, std::uint64_t token);
// Begins a run so far above `runs` and `evidence` that no existing stamp counts as evidence.
void DiscardEvidence(DiskRuns& runs, const DiskStamp& evidence, std::uint64_t token);

// A replica that may have forgotten promises and votes. It stays closed until it is replaced.
struct StaleReplica {
  ReplicaKey key;
  bool missing = false;  // created after the snapshot: nothing of it is left
  bool operator==(const StaleReplica&) const = default;
  DECREE_FIELDS(key, missing)
};

// True if the stale voter `self` has to resume, because the intact voters could never form a quorum
// to replace it. The fewest possible resume, so that every quorum contains all intact voters.
// `stale` lists the shard's stale replicas on all nodes.
bool MustResume(const ShardEntry& shard, ReplicaId self, const std::vector<StaleReplica>& stale);

// The catalog record of one disk.
struct DiskHistory {
  DiskRuns runs;
  bool restored = false;  // at any time
  std::vector<StaleReplica> stale;
  std::map<NodeId, DiskStamps> witnessed;  // the newest stamps of the other nodes
  DECREE_FIELDS(runs, restored, stale, witnessed)
};

// What a node says about its own restored disks.
struct RestoreReport {
  std::vector<StaleReplica> stale;  // in key order
  std::string warning;              // why acknowledged writes may be lost; empty: they are not
  bool operator==(const RestoreReport&) const = default;
  DECREE_FIELDS(stale, warning)
};

// What two nodes tell each other, in both the request and the response.
struct HistoryExchange {
  std::uint64_t map_version = 0;
  std::map<Incarnation, DiskRuns> runs;  // of the sender's disks; durable
  DiskStamps witnessed;                  // of the receiver's disks
  RestoreReport report;
  DECREE_FIELDS(map_version, runs, witnessed, report)
};

}  // namespace decree::node

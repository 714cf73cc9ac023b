// Keeps writes that add data away from full disks. A shard takes them while a majority of its
// voters has space: a leader on a full disk then transfers leadership. Otherwise they are refused
// before they are proposed. All other commands pass. One worker's.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "consensus/messages.h"
#include "kv/api/command.h"
#include "kv/api/rpc.h"
#include "kv/api/shard_map.h"
#include "kv/base/codec.h"
#include "kv/engine/disk.h"
#include "server/node/context/worker_env.h"
#include "server/node/write/shard_replica.h"

namespace decree::node {

// False for deletes and for the commands that deletes and reads depend on.
bool AddsData(const CommandView& command);

// Travels in the `detail` of the answer to a report. Empty while no
// disk is full.
struct SpaceShortage {
  std::vector<Incarnation> full_disks;
  // Voters among these cannot vote in the place of one on a full disk.
  std::vector<Incarnation> unusable_disks;
  std::vector<ReplicaKey> stale_replicas;  // in key order
  bool operator==(const SpaceShortage&) const = default;
  DECREE_FIELDS(full_disks, unusable_disks, stale_replicas)
};

// What the placement leader last said. Only a hint: a wrong one affects availability, not safety.
struct ClusterSpace {
  SpaceShortage shortage;
  std::vector<NodeId> silent_nodes;
  bool outdated = false;  // it has stopped answering this node
  bool operator==(const ClusterSpace&) const = default;
};

class SpaceGate {
 public:
  explicit SpaceGate(WorkerEnv& worker) : worker_(worker) {}

  void SetClusterSpace(ClusterSpace cluster);
  // Passes the write to the shard, or answers it.
  void Write(ShardReplica& shard, PendingWrite&& write);
  // False if the message carries data for which there is no space. It is then treated as lost, and
  // consensus sends it again.
  bool AdmitReplication(const ReplicaHost& host, const consensus::Message& message);
  // False for a while after a page of the log was dropped, which asking would only bring again.
  bool MayAskForLog(const ReplicaHost& host);
  // Call regularly while the disk is full, so that the first write after a pause need not wait.
  void Refresh(const store::Disk& disk) { Sample(disk, 0); }

 private:
  struct DiskState {
    store::SpacePressure pressure = store::SpacePressure::kNone;
    Instant sample_at;
    std::size_t bytes_since_sample = 0;
    // Set while it is full. Until then the log may still free space, and the other nodes may not
    // have heard of it or reported their own disks.
    std::optional<Instant> settled_at;
    std::map<ReplicaKey, Instant> page_dropped_at;
  };
  // Of a shard, without the one on the local disk and those that are out of service.
  struct OtherVoters {
    std::size_t with_space = 0;
    std::size_t full = 0;
    std::size_t majority = 1;  // of all voters
  };

  void Refuse(ShardReplica& shard, PendingWrite&& write, std::string detail);
  bool DropsData(const ReplicaHost& host, const DiskState& disk) const;
  DiskState& Sample(const store::Disk& disk, std::size_t bytes);
  OtherVoters CountOtherVoters(const ReplicaHost& host) const;
  bool IsOutOfService(ShardId shard, const ReplicaPlace& place) const;
  bool IsKnownFull(Incarnation disk) const;
  Instant Now() const;

  WorkerEnv& worker_;
  ClusterSpace cluster_;
  std::set<ShardId> given_up_;  // because cluster_ is outdated
  std::map<const store::Disk*, DiskState> disks_;
};

}  // namespace decree::node

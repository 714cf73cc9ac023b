// Bodies of the calls between nodes (kv/api/methods.h lists the methods).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "consensus/decree.h"
#include "consensus/membership.h"
#include "kv/api/relay.h"
#include "kv/api/rpc.h"
#include "kv/api/shard_map.h"
#include "kv/base/codec.h"
#include "kv/base/format_level.h"
#include "kv/engine/engine.h"
#include "rebalance/monitor/node_report.h"
#include "rebalance/move/move_rpc.h"
#include "rebalance/placement/placement.h"
#include "server/node/common/move_gate.h"
#include "server/node/common/node_figures.h"

namespace decree::node {

// The messages of the placement manager.
using rebalance::ChangeKind;
using rebalance::ChangeMembers;
using rebalance::CreateReplica;
using rebalance::DecodeStatus;
using rebalance::DestroyReplica;
using rebalance::DiskReport;
using rebalance::FetchPace;
using rebalance::NodeLatencies;
using rebalance::NodeReport;
using rebalance::NodeSplitReport;
using rebalance::PeerRoundTrip;
using rebalance::ReceivedReport;
using rebalance::ReplicaReport;
using rebalance::SlowDisk;
using rebalance::SplitChange;
using rebalance::SplitReport;
using rebalance::StatusRequest;
using rebalance::StatusWithLog;
using rebalance::StorageReport;
using rebalance::TransferAnswer;

// A body, followed by a format level.
template <class Body>
struct WithLevel {
  Body body;
  FormatLevel level = 0;
  DECREE_FIELDS(body, level)
};

// The same, followed by what only a cluster with several founders needs.
template <class Body, class Extension>
struct Extended {
  Body body;
  FormatLevel level = 0;
  Trailing<Extension> extension = {};
  DECREE_FIELDS(body, level, extension)
};
template <class Message>
Result<Message> DecodeExtended(const RpcResponse& response) {
  if (response.code != Errc::kOk) return response.code;
  return Decode<Message>(response.body);
}

// kRaiseFormat -> the newest FormatLevel that the node supports. With neither field it only asks.
struct RaiseFormat {
  FormatLevel directories = 0;  // durably raise all data directories to this level
  FormatLevel cluster = 0;      // the same, and use the level: the cluster has reached it
  DECREE_FIELDS(directories, cluster)
};

// kJoin -> JoinAnswer; at the placement leader (others answer kNotLeader with a hint). The request
// has the newest level that the node supports, and the answer has the cluster's level.
struct JoinRequest {
  rebalance::NodeRecord node;  // id 0: new
  ClusterId cluster;           // 0: new; else must match
  DECREE_FIELDS(node, cluster)
};
struct JoinAnswer {
  NodeId node;
  ShardMap map;
  rebalance::TokenList tokens;
  DECREE_FIELDS(node, map, tokens)
};
// Extended if several nodes founded the cluster. Any member answers one of those.
using JoinResponse = Extended<JoinAnswer, rebalance::Founding>;

// kGetMap, by a node that does not find its cluster (cluster_search.h); clients send nothing.
struct SearchCall {
  std::string address;          // where it listens now
  std::optional<ShardMap> map;  // the one it has; taken if it is newer
  DECREE_FIELDS(address, map)
};

// kGather -> GatherAnswer; from nodes that have no cluster yet, too (gathering.h). The answer
// has the highest level at which the node would found a cluster.
struct GatherAnswer {
  ClusterId cluster;     // set: there is a cluster to join
  bool gathers = false;  // waits, as the asker does, for enough nodes to found one
  Incarnation token;     // of its first disk: who it is, however its address is spelled
  std::string address;   // as it is advertised
  DECREE_FIELDS(cluster, gathers, token, address)
};
// Extended if the node gathers.
using GatherResponse = Extended<GatherAnswer, rebalance::NodeRecord>;

// kReportChanges -> ReportAnswer; the body is a WireReport. Refused (kConflict) if the receiver has
// neither the list `base` nor the list `id`.
struct ReportChanges {
  std::uint64_t id = 0;    // of the sender's list of replicas after these changes
  std::uint64_t base = 0;  // of the list before them; 0: the empty one
  NodeReport report;       // with only the new and changed replicas, in key order
  std::vector<ReplicaKey> removed;
  DECREE_FIELDS(id, base, report, removed)
};
// Each section is the trailing field of the one before it, so an empty end is not sent.
struct BackupSection {
  rebalance::BackupReport backup;
  Trailing<bool> ephemeral = {};  // from format level 8 on
  bool operator==(const BackupSection&) const = default;
  DECREE_FIELDS(backup, ephemeral)
};
struct WarningSection {
  std::vector<rebalance::NodeWarning> warnings;
  Trailing<BackupSection> next = {};
  bool operator==(const WarningSection&) const = default;
  DECREE_FIELDS(warnings, next)
};
struct ProfileSection {
  rebalance::NodeProfile node;
  Trailing<WarningSection> next = {};
  bool operator==(const ProfileSection&) const = default;
  DECREE_FIELDS(node, next)
};
struct HealthSection {
  rebalance::HealthReport health;
  Trailing<ProfileSection> next = {};
  bool operator==(const HealthSection&) const = default;
  DECREE_FIELDS(health, next)
};
struct VitalsSection {
  rebalance::NodeVitals node;
  std::vector<std::optional<rebalance::ReplicaVitals>> replicas;  // of those in `changes`
  Trailing<HealthSection> next = {};
  bool operator==(const VitalsSection&) const = default;
  DECREE_FIELDS(node, replicas, next)
};
struct StorageSection {
  std::vector<LimitUsage> limits;
  std::vector<StorageReport> storage;  // of the replicas in `changes`
  Trailing<VitalsSection> next = {};
  bool operator==(const StorageSection&) const = default;
  DECREE_FIELDS(limits, storage, next)
};
struct WireReport {
  ReportChanges changes;
  FormatLevel level = 0;  // that the sender uses
  NodeLatencies latencies;
  NodeSplitReport split = {};
  std::vector<SplitReport> replica_splits = {};  // of the replicas in `changes`
  Trailing<StorageSection> next = {};
  DECREE_FIELDS(changes, level, latencies, split, replica_splits, next)
};
struct ReportAnswer {
  std::optional<ShardMap> map;  // set if newer than the reporter's
  std::vector<NodeId> silent;   // have not reported for suspect_after: whom they lead may sleep
  std::uint64_t move_rate_bytes_per_s = 0;  // the setting; 0: no limit
  // Unused, but part of protocol 7.
  bool moving = false;
  double move_share = 1;
  bool removed = false;                        // the reporter was removed from the cluster
  std::optional<rebalance::TokenList> tokens;  // set if newer than the reporter's
  Trailing<bool> follower_reads = {};          // the reporter may hold read leases
  DECREE_FIELDS(map, silent, move_rate_bytes_per_s, moving, move_share, removed, tokens,
                follower_reads)
};

// kSnapshotOpen -> SnapshotInfo: freezes the rows of a replica and names the files. A leader may
// name a follower that is to be asked instead; until the id it gave is closed, it keeps the log
// above `at_least`.
struct SnapshotOpen {
  ReplicaKey key;
  ReplicaId reader;     // the replica that is to be filled
  bool here = false;    // do not name another
  ReplicaId avoid;      // nor ever this one: it was tried
  bool chunks = false;  // do not send the files with the answer: that did not arrive in time
  Slot at_least;        // refused (kUnavailable) if the rows hold less
  // X8: the reader is a twin for this child. Refused (kConflict) once it has been split off.
  Trailing<ShardId> child = {};
  DECREE_FIELDS(key, reader, here, avoid, chunks, at_least, child)
};
struct SnapshotInfo {
  std::uint64_t id = 0;  // 0: nothing stays open
  Slot at_least;         // the rows cover at least this slot; the exact one is read from the rows
  std::vector<store::SnapshotFile> files;
  bool reader_votes = false;          // as its source knows, which is ahead of it
  consensus::Member instead;          // ask this one; id 0: the files are here
  std::string directory;              // where they are, for a reader on the same node; else empty
  std::vector<std::string> contents;  // of each file, if all of them are small; else empty
  DECREE_FIELDS(id, at_least, files, reader_votes, instead, directory, contents)
};
// kSnapshotRead -> raw bytes (their XXH3-64 first, 8 bytes little endian).
struct SnapshotRead {
  std::uint64_t id = 0;
  std::string file;
  std::uint64_t offset = 0;
  std::uint32_t size = 0;
  IoPriority priority = IoPriority::kNormal;
  DECREE_FIELDS(id, file, offset, size, priority)
};
using decree::RelayedCall;  // the body of kRelay

// kSnapshotClose -> empty; at every end of a fetch, after the rows are installed if it succeeded.
struct SnapshotClose {
  std::uint64_t id = 0;
  Trailing<ReplicaId> suspect = {};  // its files did not arrive whole, so it checks them
  DECREE_FIELDS(id, suspect)
};

// The bodies of Method::kCompact, which starts the compaction of one replica and polls it.
// A new `id` starts a compaction. The same one again only asks for its progress.
struct CompactRequest {
  ReplicaKey key;
  std::uint64_t id = 0;
  DECREE_FIELDS(key, id)
};

struct CompactProgress {
  bool finished = false;
  std::uint64_t bytes_before = 0;  // of tables and unflushed rows
  std::uint64_t bytes_after = 0;
  std::string error;  // empty: none
  DECREE_FIELDS(finished, bytes_before, bytes_after, error)
};

}  // namespace decree::node

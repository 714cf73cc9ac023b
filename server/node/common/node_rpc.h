// Bodies of the calls between nodes (kv/api/rpc.h names the methods).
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
#include "rebalance/move/move.h"
#include "rebalance/placement/placement.h"
#include "server/node/common/limit_usage.h"
#include "server/node/common/move_gate.h"

namespace decree::node {

// A body of an earlier release, followed by a format level. That release rejects the longer form.
template <class Body>
struct WithLevel {
  Body body;
  FormatLevel level = 0;  // 0: the sender used the short form
  DECREE_FIELDS(body, level)
};
template <class Body>
Result<WithLevel<Body>> DecodeWithLevel(std::string_view bytes) {
  if (auto longer = Decode<WithLevel<Body>>(bytes)) return longer;
  Result<Body> body = Decode<Body>(bytes);
  if (!body) return body.error();
  return WithLevel<Body>{*std::move(body), 0};
}

// The same, followed by what format level 5 adds to it.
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
  if (auto longer = Decode<Message>(response.body)) return longer;
  auto body = Decode<decltype(Message::body)>(response.body);
  if (!body) return body.error();
  return Message{*std::move(body)};
}

// kRaiseFormat -> the newest FormatLevel that the node supports. With neither field it only asks.
struct RaiseFormat {
  FormatLevel directories = 0;  // durably raise all data directories to this level
  FormatLevel cluster = 0;      // the same, and use the level: the cluster has reached it
  DECREE_FIELDS(directories, cluster)
};

// kJoin -> JoinAnswer; at the placement leader (others answer kNotLeader with a hint). A request
// with the newest level that the node supports gets an answer with the cluster's level.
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

// kGather -> GatherAnswer; from nodes that have no cluster yet, too (gathering.h). A request
// with any body gets an answer with the highest level at which the node would found a cluster.
struct GatherAnswer {
  ClusterId cluster;     // set: there is a cluster to join
  bool gathers = false;  // waits, as the asker does, for enough nodes to found one
  Incarnation token;     // of its first disk: who it is, however its address is spelled
  std::string address;   // as it is advertised
  DECREE_FIELDS(cluster, gathers, token, address)
};
// Extended if the request is a format level of 5 or more, and the node would found at such a level.
using GatherResponse = Extended<GatherAnswer, rebalance::NodeRecord>;

struct SplitReport {
  Depth depth = 0;  // 0: the shard has never split, or this is a twin that awaits its Split
  bool sweeping = false;
  bool hot_tag = false;  // as a leader has sampled its requests
  bool operator==(const SplitReport&) const = default;
  DECREE_FIELDS(depth, sweeping, hot_tag)
};

struct StorageReport {
  std::optional<Depth> compacted_depth;  // as in KvMachine; none below format level 4
  std::uint64_t answer_bytes = 0;
  bool operator==(const StorageReport&) const = default;
  DECREE_FIELDS(compacted_depth, answer_bytes)
};

// kReport -> ReportAnswer; every report_every, to the placement leader.
struct ReplicaReport {
  ReplicaKey key;
  Incarnation disk;
  bool leader = false;
  bool voter = false;
  bool behind = false;  // it waits for a snapshot
  Epoch epoch;
  Slot applied;
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0;
  double ops_per_s = 0;
  SplitReport split = {};  // travels in Level3Report
  StorageReport storage = {};  // travels in Level4Report
  LimitPercents limits = {};   // stays on its node
  RememberedResponses remembered = {};  // likewise
  bool operator==(const ReplicaReport&) const = default;
  DECREE_FIELDS(key, disk, leader, voter, behind, epoch, applied, keys, bytes, ops_per_s)
};
struct DiskReport {
  Incarnation incarnation;
  std::uint64_t capacity_bytes = 0;
  std::uint64_t used_bytes = 0;
  bool failed = false;
  DECREE_FIELDS(incarnation, capacity_bytes, used_bytes, failed)
};
struct PeerRoundTrip {
  NodeId peer;
  std::uint64_t round_trip_us = 0;
  DECREE_FIELDS(peer, round_trip_us)
};
struct SlowDisk {
  Incarnation disk;
  std::uint64_t sync_ms = 0;
  DECREE_FIELDS(disk, sync_ms)
};
struct NodeLatencies {
  std::vector<PeerRoundTrip> peers;
  std::vector<SlowDisk> slow_disks;
  DECREE_FIELDS(peers, slow_disks)
};
struct NodeSplitReport {
  std::uint32_t workers = 0;
  std::string old_client;  // X24: the address of one that was served within the last day
  bool operator==(const NodeSplitReport&) const = default;
  DECREE_FIELDS(workers, old_client)
};

struct NodeReport {
  rebalance::NodeRecord node;
  std::vector<DiskReport> disks;
  std::vector<ReplicaReport> replicas;
  std::uint64_t map_version = 0;    // what this node has
  double move_share = 1;            // only releases before 0.3.0 change or read it
  std::string admin_http;           // host:port of its administration, if that has its own
  rebalance::TokensVersion tokens;  // what this node has
  bool guarded = false;             // its doors ask who comes
  NodeLatencies latencies;          // travel in Level3Report
  NodeSplitReport split = {};       // likewise
  std::vector<LimitUsage> limits = {};  // for each of kShardLimits; travel in Level4Report
  DECREE_FIELDS(node, disks, replicas, map_version, move_share, admin_http, tokens, guarded)
};
// kReportChanges -> ReportAnswer; in place of kReport from format level 2 on. Refused (kConflict)
// if the receiver has neither the list `base` nor the list `id`. From level 3 on, the body is
// a Level3Report.
struct ReportChanges {
  std::uint64_t id = 0;    // of the sender's list of replicas after these changes
  std::uint64_t base = 0;  // of the list before them; 0: the empty one
  NodeReport report;       // with only the new and changed replicas, in key order
  std::vector<ReplicaKey> removed;
  DECREE_FIELDS(id, base, report, removed)
};
struct Level4Report {
  std::vector<LimitUsage> limits;
  std::vector<StorageReport> storage;  // of the replicas in `changes`
  bool operator==(const Level4Report&) const = default;
  DECREE_FIELDS(limits, storage)
};
struct Level3Report {
  ReportChanges changes;
  FormatLevel level = 0;  // that the sender uses
  NodeLatencies latencies;
  NodeSplitReport split = {};
  std::vector<SplitReport> replica_splits = {};  // of the replicas in `changes`
  Trailing<Level4Report> level4 = {};
  DECREE_FIELDS(changes, level, latencies, split, replica_splits, level4)
};
struct ReportAnswer {
  std::optional<ShardMap> map;  // set if newer than the reporter's
  std::vector<NodeId> silent;   // have not reported for suspect_after: whom they lead may sleep
  std::uint64_t move_rate_bytes_per_s = 0;  // the setting; 0: no limit
  // Only releases before 0.3.0 set or read these two.
  bool moving = false;
  double move_share = 1;
  bool removed = false;                        // the reporter was removed from the cluster
  std::optional<rebalance::TokenList> tokens;  // set if newer than the reporter's
  DECREE_FIELDS(map, silent, move_rate_bytes_per_s, moving, move_share, removed, tokens)
};

// kCreateReplica -> empty. Durably creates a learner shell; doing it again is fine. Refused
// (kImpossible) at or below the tombstone, or when no working disk has that incarnation. kOk: the
// replica is open.
struct CreateReplica {
  ReplicaKey key;
  Incarnation disk;
  MoveId move;
  std::uint64_t bytes = 0;  // of rows that it is to get, as far as is known: refused without room
  DECREE_FIELDS(key, disk, move, bytes)
};
// kDestroyReplica -> empty. Durably marks this replica, and no other, as removed and writes the
// tombstone; then removes the rows. Again is fine, and so is a replica that never came.
struct DestroyReplica {
  ReplicaKey key;
  MoveId move;
  bool keep_rows = false;  // aside, as evidence
  DECREE_FIELDS(key, move, keep_rows)
};
// kReplicaStatus -> rebalance::ReplicaStatus.
enum class FetchPace : std::uint8_t {
  kUsual,
  kUrgent,  // it repairs: gives less way to other work
  kHeld,    // its move is paused: no more rows for now
  kMax = kHeld
};
struct StatusRequest {
  // Replica 0: whatever replica of the shard this node has, the leader if there is one.
  ReplicaKey key;
  // From whoever drives a move to the target: how fast it takes rows of a snapshot.
  std::optional<FetchPace> pace = {};
  // From level 4: how many bytes per second the replica may propose during the next few seconds, or
  // 0 for any number. If it is present, the answer is a StatusWithLog.
  Trailing<std::optional<std::uint64_t>> write_limit = {};
  DECREE_FIELDS(key, pace, write_limit)
};
struct StatusWithLog {
  rebalance::LogStatus log;
  rebalance::ReplicaStatus status;  // last, because it has a trailing field
  DECREE_FIELDS(log, status)
};
inline std::string EncodeStatus(const rebalance::ReplicaStatus& status) {
  return status.log ? Encode(StatusWithLog{*status.log, status}) : Encode(status);
}
inline Result<rebalance::ReplicaStatus> DecodeStatus(const RpcResponse& response, bool with_log) {
  if (response.code != Errc::kOk) return response.code;
  if (!with_log) return Decode<rebalance::ReplicaStatus>(response.body);
  Result<StatusWithLog> answer = Decode<StatusWithLog>(response.body);
  if (!answer) return answer.error();
  answer->status.log = answer->log;
  return std::move(answer->status);
}

// kChangeMembers -> ChangeAnswer, at the shard's leader; answered when the decree is chosen.
enum class ChangeKind : std::uint8_t {
  kAddLearner,
  kRemoveLearner,
  kSeal,
  kTransferLeader,
  kSplit,
  kDeliverSplit,  // to the twin `member`, under the child's id; answered at once
  kMax = kDeliverSplit
};
struct SplitChange {
  ShardRange range;  // of the parent, before the split
  Slot slot;         // kDeliverSplit: where it is chosen
  bool operator==(const SplitChange&) const = default;
  DECREE_FIELDS(range, slot)
};

struct ChangeMembers {
  ChangeKind kind = ChangeKind::kAddLearner;
  MoveId move;
  Epoch epoch;               // refused (kConflict) unless this is the leader's epoch
  consensus::Member member;  // the learner; kTransferLeader: the target
  std::vector<consensus::Member> next_voters;
  std::vector<consensus::Member> next_learners;
  std::uint64_t wait_ms = 200;  // kSeal: how long writes may be held before it is given up
  Trailing<SplitChange> split = {};
  DECREE_FIELDS(kind, move, epoch, member, next_voters, next_learners, wait_ms, split)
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
  Lane lane = Lane::kUsual;
  DECREE_FIELDS(id, file, offset, size, lane)
};
using decree::RelayedCall;  // the body of kRelay

// kSnapshotClose -> empty; at every end of a fetch, after the rows are installed if it succeeded.
struct SnapshotClose {
  std::uint64_t id = 0;
  DECREE_FIELDS(id)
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

// The body of the response to a ChangeKind::kTransferLeader that was attempted. Release 0.1.0
// neither sends nor reads one.
struct TransferAnswer {
  // From the first write that waited until a leader took writes again. 0: none waited.
  std::uint64_t pause_us = 0;
  DECREE_FIELDS(pause_us)
};

}  // namespace decree::node

// What clients and nodes say to each other.
#include "kv/api/backup.h"
#include "kv/api/payload.h"
#include "kv/api/read_many.h"
#include "kv/api/rpc.h"
#include "kv/api/watch.h"
#include "server/node/common/node_rpc.h"
#include "tests/formats/examples.h"
#include "tests/formats/golden_file.h"

namespace decree::formats {
namespace {

TEST(GoldenCallsTest, KeysAreReadAndWrittenAsBefore) {
  GoldenFile file("client_calls.txt");
  file.Says("RpcRequest", RpcRequest{Method::kWrite, ShardId{3}, 2000, "body"});
  file.Says("RpcResponse", RpcResponse{.code = Errc::kNotLeader,
                                       .detail = "why",
                                       .leader = NodeId{3},
                                       .served_by = NodeId{4},
                                       .epoch = Epoch{5},
                                       .map_version = 6,
                                       .body = "body"});
  file.Says("Command", SomeCommand());
  file.Says("CommandResult", CommandResult{.code = Errc::kPreconditionFailed,
                                           .version = 9,
                                           .created = true,
                                           .expires_at_ms = kThen,
                                           .detail = "why",
                                           .ops = {{7, true, kThen}, {8, false, 0}}});
  file.Says("ReadRequest", ReadRequest{"key", Consistency::kStale});
  file.Says("ReadResult", ReadResult{"value", 3, kThen});
  file.Says("ReadManyRequest", ReadManyRequest{{"a", "b"}, Consistency::kStale});
  file.Says("ReadManyResult", ReadManyResult{{{"value", 3, kThen}, {"", 4, 5}}});
  file.Says("ScanRequest", ScanRequest{"prefix", "after", 100, Consistency::kStale});
  file.Says("ScanResult", ScanResult{{{"k", "v", 2}, {"l", "w", 3}}, true});
  file.Says("WatchRequest", WatchRequest{"prefix", WatchFrom::kTime, kThen, 5000, 16384});
  file.Says("WatchResult", WatchResult{{{KeyEventKind::kDelete, "k", "v", 7}}, 8, kThen, true, 10});
  file.Says("ShardMap", SomeMap());
}

TEST(GoldenCallsTest, AdministrationAndBackupsWorkAsBefore) {
  GoldenFile file("admin_calls.txt");
  file.Says(
      "AdminRequest",
      AdminRequest{
          .method = "POST", .target = "/v1/admin/moves", .body = "{}", .once = "idempotency key"});
  file.Says("AdminResponse", AdminResponse{202, "/v1/admin/moves/1", "{}", "GET"});
  file.Says("BackupSlot", BackupSlot{Slot{9}});
  file.Says("BackupOpen", BackupOpen{Slot{10}});
  file.Says("FrozenShard", FrozenShard{7, {{"000012.sst", 4096, "8 bytes."}}});
  file.Says("BackupRead", BackupRead{7, "000012.sst", 4096});
  file.Says("BackupClose", BackupClose{7});
}

TEST(GoldenCallsTest, NodesJoinAndReportAsBefore) {
  GoldenFile file("node_calls.txt");
  file.Says("JoinRequest", node::JoinRequest{SomeNode(), ClusterId{77}});
  file.Says("JoinAnswer", node::JoinAnswer{NodeId{9}, SomeMap(), SomeTokens()});
  file.Says("SearchCall", node::SearchCall{"n9:4740", SomeMap()});
  file.Says("GatherAnswer", node::GatherAnswer{ClusterId{77}, true, Incarnation{78}, "n9:4740"});
  const node::ReplicaReport replica{.key = {ShardId{3}, ReplicaId{4}},
                                    .disk = Incarnation{5},
                                    .leader = true,
                                    .voter = false,
                                    .behind = true,
                                    .epoch = Epoch{6},
                                    .applied = Slot{7},
                                    .keys = 8,
                                    .bytes = 9,
                                    .ops_per_s = 0.5};
  file.Says("NodeReport", node::NodeReport{.node = SomeNode(),
                                           .disks = {{Incarnation{5}, 2000, 1000, true}},
                                           .replicas = {replica},
                                           .map_version = 1234,
                                           .move_share = 0.25,
                                           .tokens = {Epoch{10}, 11},
                                           .guarded = true});
  file.Says("ReportAnswer", node::ReportAnswer{.map = SomeMap(),
                                               .silent = {NodeId{2}, NodeId{3}},
                                               .move_rate_bytes_per_s = 1 << 20,
                                               .moving = true,
                                               .move_share = 0.25,
                                               .removed = false,
                                               .tokens = SomeTokens()});
  file.Says("RelayedCall", node::RelayedCall{NodeId{2}, {Method::kRead, ShardId{3}, 2000, "body"}});
}

rebalance::ReplicaStatus SomeStatus() {
  return {.exists = true,
          .tombstone = ReplicaId{2},
          .leader = false,
          .leader_hint = SomeMember(3),
          .config = SomeConfig(),
          .chosen = Slot{109},
          .durable_chosen = Slot{108},
          .applied = Slot{107},
          .epoch_started = true,
          .has_snapshot = false,
          .snapshot_bytes_total = 4000,
          .snapshot_bytes_done = 3000,
          .data_bytes = 5000,
          .switch_pause_ms = 11,
          .switch_epoch = Epoch{12},
          .held_epoch = Epoch{13},
          .held_for_ms = 14,
          .serves_for_ms = 15,
          .compared_bytes = 16,
          .comparing = {Slot{105}},
          .digests = {{Slot{104}, "digest"}},
          .problem = "its disk is full"};
}

TEST(GoldenCallsTest, ReplicasAreMadeMovedAndRemovedAsBefore) {
  const ReplicaKey key{ShardId{3}, ReplicaId{4}};
  GoldenFile file("move_calls.txt");
  file.Says("CreateReplica", node::CreateReplica{key, Incarnation{5}, MoveId{6}, 7000});
  file.Says("DestroyReplica", node::DestroyReplica{key, MoveId{6}, true});
  file.Says("StatusRequest", node::StatusRequest{key, node::FetchPace{IoPriority::kHigh}});
  file.Says("ReplicaStatus", SomeStatus());
  file.Says("ChangeMembers", node::ChangeMembers{.kind = node::ChangeKind::kSeal,
                                                 .move = MoveId{6},
                                                 .epoch = Epoch{5},
                                                 .member = SomeMember(4),
                                                 .next_voters = {SomeMember(1), SomeMember(4)},
                                                 .next_learners = {SomeMember(3)},
                                                 .wait_ms = 200});
  file.Says("SnapshotOpen", node::SnapshotOpen{.key = key,
                                               .reader = ReplicaId{5},
                                               .here = true,
                                               .avoid = ReplicaId{6},
                                               .chunks = false,
                                               .at_least = Slot{7}});
  file.Says("SnapshotInfo", node::SnapshotInfo{.id = 8,
                                               .at_least = Slot{9},
                                               .files = {{"CURRENT", 16, "8 bytes."}},
                                               .reader_votes = true,
                                               .instead = SomeMember(2),
                                               .directory = "/disk/staging/frozen-1",
                                               .contents = {"MANIFEST-000005\n"}});
  file.Says("SnapshotRead", node::SnapshotRead{8, "000012.sst", 4096, 1024, IoPriority::kUrgent});
  file.Says("SnapshotClose", node::SnapshotClose{8});
}

}  // namespace
}  // namespace decree::formats

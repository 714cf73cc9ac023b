// The calls and records that release 0.3.0 extended for splits. golden_level_3_test.cc has the rest
// of its format level. Fields that earlier releases recorded may be left empty here.
#include "kv/api/scan_shards.h"
#include "server/node/common/node_rpc.h"
#include "server/node/control/recovery/last_resort.h"
#include "tests/formats/examples.h"
#include "tests/formats/golden_file.h"

namespace decree::formats {
namespace {

constexpr ShardRange kRecordedRange{.shard = ShardId{11}, .prefix = 13, .depth = 4};

TEST(GoldenThirdReleaseTest, CallsOfASplitAreWrittenAndReadAsBefore) {
  GoldenFile file("split_calls.txt", kThirdRelease);
  using node::ChangeKind;
  ExpectWrittenAndRead(file, "ChangeKind",
                       std::vector{ChangeKind::kSplit, ChangeKind::kDeliverSplit});
  ExpectWrittenAndRead(file, "ChangeMembers",
                       node::ChangeMembers{.kind = ChangeKind::kDeliverSplit,
                                           .member = SomeMember(1),
                                           .split = {{.range = kRecordedRange, .slot = Slot{40}}}});
  ExpectWrittenAndRead(file, "SnapshotOpen",
                       node::SnapshotOpen{.at_least = Slot{40}, .child = {ShardId{3}}});
  ExpectWrittenAndRead(file, "ReplicaStatus",
                       rebalance::ReplicaStatus{.problem = "why", .range = {kRecordedRange}});
  ExpectWrittenAndRead(
      file, "ScanShardsRequest",
      ScanShardsRequest{.shards = {{.shard = ShardId{3}, .start = "position"}}, .depths = {2}});
  const node::WireReport report{
      .level = 3,
      .split = {.workers = 4, .old_client = "c1:5000"},
      .replica_splits = {{.depth = 2, .sweeping = true}, {.depth = 5, .hot_tag = true}}};
  ExpectWrittenAndRead(file, "Level3Report", report);
  file.Bytes("MapDetail", "");  // only protocol 3 had it
}

TEST(GoldenThirdReleaseTest, RecordsOfASplitAreWrittenAndReadAsBefore) {
  GoldenFile file("split_records.txt", kThirdRelease);
  const auto expect_change = [&](const char* name, const rebalance::PlacementChange& change) {
    ExpectWrittenAndRead(file, name, change);
  };
  expect_change("AdvanceMove", rebalance::AdvanceMove{.move = MoveId{8}, .child = {SomeConfig()}});
  expect_change("BootstrapAtLevel", rebalance::BootstrapAtLevel{.level = 3, .split = {true}});
  const rebalance::ChangeSplitSettings settings{.automatic = true, .bytes = 2000, .ops_per_s = 30};
  expect_change("ChangeLevel3Settings", rebalance::ChangeLevel3Settings{.split = {settings}});
  ExpectWrittenAndRead(file, "CommandKind", CommandKind::kSweep);
  const consensus::Standing standing{
      .epoch = Epoch{3}, .chosen = Slot{40}, .last = Slot{41}, .replica = ReplicaId{5}};
  ExpectWrittenAndRead(file, "Survey",
                       node::Survey{.node = NodeId{2},
                                    .map = SomeMap(),
                                    .voters = {{ShardId{11}, standing}},
                                    .ranges = {kRecordedRange}});
}

}  // namespace
}  // namespace decree::formats

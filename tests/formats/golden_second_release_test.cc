// The calls and node metadata that release 0.2.0 added. golden_level_2_test.cc has the log entries
// and rows of its format level.
#include "kv/api/scan_shards.h"
#include "server/node/common/node_rpc.h"
#include "server/node/control/recovery/restore_guard.h"
#include "server/node/placement/disk_history.h"
#include "server/node/write/space_gate.h"
#include "tests/formats/examples.h"
#include "tests/formats/golden_file.h"

namespace decree::formats {
namespace {

constexpr ReplicaKey kRecordedReplica{ShardId{7}, ReplicaId{3}};

TEST(GoldenSecondReleaseTest, ScansOfSeveralShardsAreReadAsBefore) {
  GoldenFile file("client_calls.txt", kSecondRelease);
  ScanShardsRequest request{.shards = {{.shard = ShardId{3}, .start = "position"}},
                            .prefix = "prefix",
                            .start = "start",
                            .end = "end",
                            .max_rows = 100,
                            .max_rows_per_shard = 20,
                            .max_bytes = 4096,
                            .keys_only = true,
                            .consistency = Consistency::kStale};
  file.Says("ScanShardsRequest", request);
  request.keys_only = false;
  request.reverse = true;
  file.Says("ReverseScanShardsRequest", request);
  const ShardPage page{.rows = {{"k", "v", 2}},
                       .next = "next",
                       .code = Errc::kNotLeader,
                       .leader = NodeId{3},
                       .epoch = Epoch{4},
                       .count = 5};
  file.Says("ScanShardsResult", ScanShardsResult{.pages = {page}, .expiries = {kThen}});
}

TEST(GoldenSecondReleaseTest, CallsBetweenNodesAreReadAsBefore) {
  GoldenFile file("node_calls.txt", kSecondRelease);
  using enum Method;
  file.Says("Method", std::vector{kScanShards, kCompact, kRaiseFormat, kReportChanges, kReadClock});
  file.Says("CompactRequest", node::CompactRequest{.key = kRecordedReplica, .id = 9});
  file.Says("CompactProgress",
            node::CompactProgress{
                .finished = true, .bytes_before = 300, .bytes_after = 200, .error = "why"});
  file.Says("RaiseFormat", node::RaiseFormat{.directories = 2, .cluster = 1});
  const node::JoinRequest join{.node = SomeNode(), .cluster = ClusterId{77}};
  file.Says("JoinRequestWithLevel", node::WithLevel<node::JoinRequest>{.body = join, .level = 2});
  const node::NodeReport report{.node = SomeNode(), .map_version = 6, .admin_http = "n9:4781"};
  const std::string changes = Encode(
      node::ReportChanges{.id = 8, .base = 7, .report = report, .removed = {kRecordedReplica}});
  EXPECT_EQ(file.Bytes("ReportChanges", changes), changes) << kAdvice;
  file.Says("TransferAnswer", node::TransferAnswer{.pause_us = 1500});
  file.Says("SpaceShortage", node::SpaceShortage{.full_disks = {Incarnation{4}},
                                                 .unusable_disks = {Incarnation{5}},
                                                 .stale_replicas = {kRecordedReplica}});
}

TEST(GoldenSecondReleaseTest, DiskHistoriesAreReadAsBefore) {
  GoldenFile file("disk_history.txt", kSecondRelease);
  const node::DiskRuns runs{{.run = 1, .token = 2, .count = 3}};
  const node::DiskStamps stamps{{Incarnation{4}, {.run = 5, .token = 6, .count = 7}}};
  const node::StaleReplica stale{.key = kRecordedReplica, .missing = true};
  file.Says(
      "DiskHistory",
      node::DiskHistory{
          .runs = runs, .restored = true, .stale = {stale}, .witnessed = {{NodeId{8}, stamps}}});
  const node::HistoryExchange exchange{.map_version = 9,
                                       .runs = {{Incarnation{10}, runs}},
                                       .witnessed = stamps,
                                       .report = {.stale = {stale}, .warning = "why"}};
  file.Says("HistoryCall", node::HistoryCall{.search = {.address = "n1:4740", .map = SomeMap()},
                                             .exchange = exchange});
}

}  // namespace
}  // namespace decree::formats

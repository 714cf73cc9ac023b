#include "server/node/placement/report_changes.h"

#include <gtest/gtest.h>

#include "kv/base/random.h"

namespace decree::node {
namespace {

NodeReport ReportOfKeys(const std::map<std::uint32_t, std::uint64_t>& keys_by_shard) {
  NodeReport report;
  report.node.id = NodeId{1};
  for (const auto& [shard, keys] : keys_by_shard) {
    report.replicas.push_back({.key = {ShardId{shard}, ReplicaId{1}}, .keys = keys});
  }
  return report;
}

TEST(ReportChangesTest, OnlyWhatChangedIsSent) {
  ReportEncoder encoder(7);
  EXPECT_EQ(encoder.Next(ReportOfKeys({{1, 10}, {2, 20}, {3, 30}})).report.replicas.size(), 3u);
  EXPECT_TRUE(encoder.Next(ReportOfKeys({{1, 10}, {2, 20}, {3, 30}})).report.replicas.empty());
  const ReportChanges changes = encoder.Next(ReportOfKeys({{1, 10}, {3, 31}}));
  EXPECT_EQ(changes.report.replicas, ReportOfKeys({{3, 31}}).replicas);
  EXPECT_EQ(changes.removed, (std::vector<ReplicaKey>{{ShardId{2}, ReplicaId{1}}}));
}

TEST(ReportChangesTest, WarningsAreSent) {
  ReportChanges changes;
  changes.report.warnings = {{"snapshot_limit", "count", "too many"}};
  const std::string bytes = Encode(ToWire(changes, kOldestLevel));
  EXPECT_EQ(FromWire(Decode<WireReport>(bytes).value()).report.warnings, changes.report.warnings);
}

TEST(ReportChangesTest, BackupFlagsAreSent) {
  ReportChanges changes;
  changes.report.backup = {.scheduled = true, .awaits_restore = true};
  const std::string bytes = Encode(ToWire(changes, kOldestLevel));
  EXPECT_EQ(FromWire(Decode<WireReport>(bytes).value()).report.backup, changes.report.backup);
}

TEST(ReportChangesTest, LostAndRepeatedReportsNeverGiveAWrongList) {
  Random random(3);
  ReportEncoder encoder(7);
  ReportDecoder decoder;
  std::map<std::uint32_t, std::uint64_t> shards;
  int missed = 0;
  for (int round = 0; round < 1000; ++round) {
    if (random.Chance(0.5)) ++shards[static_cast<std::uint32_t>(random.Below(6))];
    if (random.Chance(0.2)) shards.erase(static_cast<std::uint32_t>(random.Below(6)));
    const ReportChanges changes = encoder.Next(ReportOfKeys(shards));
    for (std::uint64_t copies = random.Below(3); copies > 0; --copies) {
      Result<NodeReport> report = decoder.Expand(changes);
      if (!report) {
        ASSERT_EQ(report.error(), Errc::kConflict);
        ++missed;
        report = decoder.Expand(encoder.Whole());
      }
      ASSERT_EQ(report.value().replicas, ReportOfKeys(shards).replicas) << round;
    }
  }
  EXPECT_GT(missed, 50);
}

TEST(ReportChangesTest, ReplicasOutOfOrderAreRefused) {
  ReportChanges changes{1, 0, ReportOfKeys({{1, 1}, {2, 2}}), {}};
  std::swap(changes.report.replicas[0], changes.report.replicas[1]);
  EXPECT_EQ(ReportDecoder().Expand(changes).error(), Errc::kInvalidArgument);
}

}  // namespace
}  // namespace decree::node

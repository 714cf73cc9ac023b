// The IDs and messages of read snapshots, which level 6 adds.
#include <gtest/gtest.h>

#include "kv/api/read_snapshot.h"
#include "server/node/read_snapshot/read_snapshot_steps.h"
#include "tests/formats/golden_file.h"

namespace decree::formats {
namespace {

TEST(GoldenReadSnapshotTest, IdsAndMessagesStayTheSame) {
  ReadSnapshotId id{77, "a/", ShardRanges(2), {}};
  id.ranges.Learn({ShardId{1}, 2});
  for (const ShardAtDepth shard : id.ranges.All()) id.SetHolder(shard.id, {5 + shard.id.value});
  RpcRequest read{Method::kRead, ShardId{3}, 2000, "body"};
  read.SetView({77, NodeId{5}});
  const BackupSources sources{{{ShardId{1}, NodeId{6}}}, {NodeId{7}}};
  const node::SnapshotLease lease{77, "a/", 9, 500, true, {NodeId{5}}};
  const node::ReadSnapshotStep step{
      node::ReadSnapshotStep::Kind::kKeep, 8, {{ShardId{1}, 2, Slot{3}}}, 250, true, {lease}};
  const node::StepAnswer answer{Errc::kBusy, "why", NodeId{5}, {}, {Slot{1}, 2, 3, 4, true}};
  const GoldenFile::Lines lines{
      {"id", id.ToText()},
      {"methods", Encode(std::vector{Method::kTakeReadSnapshot, Method::kReleaseReadSnapshot,
                                     Method::kReadSnapshotStep})},
      {"RpcRequest", Encode(read)},
      {"TakeReadSnapshot", Encode(TakeReadSnapshot{"a/", 500, 9, 10, NodeId{5}, sources})},
      {"TakenReadSnapshot", Encode(TakenReadSnapshot{Errc::kSnapshotExpired, "why", "id", 12})},
      {"ReleaseReadSnapshot", Encode(ReleaseReadSnapshot{77, "a/"})},
      {"ReadSnapshotStep", Encode(step)},
      {"ReadSnapshotStepResult", Encode(node::ReadSnapshotStepResult{{answer}, 40})}};
  EXPECT_EQ(GoldenFile("read_snapshots.txt", kSixthRelease).All(lines), lines) << kAdvice;
}

}  // namespace
}  // namespace decree::formats

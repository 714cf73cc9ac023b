// The calls and rows of release 0.5.0 that no test of a single feature records.
#include "kv/api/implicit_session.h"
#include "kv/upgrade/old_levels.h"
#include "server/node/common/node_rpc.h"
#include "tests/formats/golden_file.h"
#include "tests/store/machine_fixture.h"

namespace decree::formats {
namespace {

TEST(GoldenFifthReleaseTest, CallsAreWrittenAndReadAsBefore) {
  GoldenFile file("calls.txt", kFifthRelease);
  ExpectWrittenAndRead(file, "ReportAnswer", node::ReportAnswer{.follower_reads = {true}});
  ExpectWrittenAndRead(file, "SnapshotRead",
                       node::SnapshotRead{1, "file", 2, 3, IoPriority::kUrgent});
}

TEST(GoldenFifthReleaseTest, EvictedSessionsLeaveTheSameRows) {
  store::MachineOnDisk replica;
  replica.Reopen({}, {.sessions = 2});
  for (const std::uint64_t client : {1, 2, 3, 4, 1}) {
    replica.DoAtLevel5({.session = {client, 3, 2, ImplicitlyOpened(client)}, .key = "k"});
  }
  GoldenFile::Lines lines;
  const auto view = replica.engine().View();
  const auto cursor = view->NewCursor();
  for (cursor->Seek(""); cursor->Valid(); cursor->Next())
    lines.emplace_back(cursor->key(), cursor->value());
  EXPECT_EQ(GoldenFile("rows.txt", kFifthRelease).All(lines), lines) << kUpgradeAdvice;
}

TEST(GoldenFifthReleaseTest, SettingFollowerReadsAloneWritesTheSameRows) {
  const rebalance::NodeRecord founder{.disks = {{Incarnation{1}, "/disk"}}};
  rebalance::PlacementState state;
  state.Apply(Slot{1}, 1, {{}, rebalance::Founding{{1}, 1, 1, kFormatLevel5, {founder}}});
  state.TakeChangedRows();
  state.Apply(Slot{2}, 2, {{}, rebalance::ChangeLevel5Settings{.follower_reads = false}});
  GoldenFile::Lines lines;
  for (const auto& [key, value] : state.TakeChangedRows()) lines.emplace_back(key, value.value());
  EXPECT_EQ(GoldenFile("settings.txt", kFifthRelease).All(lines), lines) << kUpgradeAdvice;
}

}  // namespace
}  // namespace decree::formats

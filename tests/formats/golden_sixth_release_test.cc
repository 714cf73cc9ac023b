// The calls and rows of release 0.6.0 that no test of a single feature records.
#include "kv/api/implicit_session.h"
#include "kv/api/read_snapshot.h"
#include "kv/upgrade/old_levels.h"
#include "server/node/common/node_rpc.h"
#include "server/node/read_snapshot/read_snapshot_steps.h"
#include "tests/formats/golden_file.h"
#include "tests/store/machine_fixture.h"

namespace decree::formats {
namespace {

TEST(GoldenSixthReleaseTest, CallsAreWrittenAndReadAsBefore) {
  using Kind = node::ReadSnapshotStep::Kind;
  GoldenFile file("calls.txt", kSixthRelease);
  file.Says("SnapshotClose", node::SnapshotClose{900, {ReplicaId{3}}});
  ExpectWrittenAndRead(file, "TakeReadSnapshot", TakeReadSnapshot{.prefix = "a/", .ttl_ms = 500});
  ExpectWrittenAndRead(file, "StepKinds",
                       std::vector{Kind::kPin, Kind::kDrain, Kind::kFreezeAndPin,
                                   Kind::kPinFollower, Kind::kConfirm, Kind::kKeep, Kind::kRenew});
  ExpectWrittenAndRead(file, "StepAnswerAfterASplit",
                       node::StepAnswer{.code = Errc::kStaleMap, .split = {{ShardId{5}, 6, 3}}});
}

TEST(GoldenSixthReleaseTest, SpilledSessionsLeaveTheSameRowsWhenTheyReturnAndExpire) {
  store::MachineOnDisk replica;
  replica.Reopen({}, {.sessions = 2});
  GoldenFile::Lines lines;
  const auto add_rows = [&](const std::string& moment) {
    const auto view = replica.engine().View();
    const auto cursor = view->NewCursor();
    for (cursor->Seek(""); cursor->Valid(); cursor->Next())
      lines.emplace_back(moment + std::string(cursor->key()), cursor->value());
  };
  for (const std::uint64_t client : {1, 2, 3, 4, 1}) {
    replica.ApplyAtLevel6({{.session = {client, 3, 2, ImplicitlyOpened(client)}, .key = "k"}});
  }
  add_rows("returned:");
  replica.time_ms() += WallMs{24} * 3'600'000;
  replica.ApplyAtLevel6({{.session = {2, 3, 2, ImplicitlyOpened(2)}, .key = "k"}});
  add_rows("expired:");
  EXPECT_EQ(GoldenFile("rows.txt", kSixthRelease).All(lines), lines) << kUpgradeAdvice;
}

TEST(GoldenSixthReleaseTest, PlacementCommandsWriteTheSameRows) {
  using namespace rebalance;
  const MonitorHistory history{
      {{NodeId{2}, 400}},
      {{NodeId{3}, {{900, 30'000}, true, 2, SlowCause::kLatency, LatencyKind::kRead, 70, 80}},
       {NodeId{4}, {{901, 40'000}, false, 5, SlowCause::kLateAnswers, LatencyKind::kEventLoop}}},
      {{Incarnation{5}, {902, 50'000}}},
      {{{NodeId{6}, NodeId{7}}, {903, 60'000}}}};
  const NodeRecord founder{.disks = {{Incarnation{1}, "/disk"}}};
  const std::vector<PlacementChange> changes{Founding{{1}, 1, 1, kFormatLevel6, {founder}},
                                             ChangeLevel5Settings{.follower_reads = false},
                                             ChangeLevel5Settings{.disk_high_percent = 80},
                                             ChangeLevel5Settings{.disk_high_percent = 0}, history};
  PlacementState state;
  GoldenFile::Lines lines;
  Slot slot;
  for (const PlacementChange& change : changes) {
    slot = slot.Next();
    EXPECT_EQ(state.Apply(slot, slot.value, {{}, change}).code, Errc::kOk);
    for (const auto& [key, value] : state.TakeChangedRows())
      lines.emplace_back(ToString(slot) + ":" + key, value.value_or("(deleted)"));
  }
  EXPECT_EQ(GoldenFile("placement_rows.txt", kSixthRelease).All(lines), lines) << kUpgradeAdvice;
}

}  // namespace
}  // namespace decree::formats

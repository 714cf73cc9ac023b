// What format level 8 stores about restores, shutdowns and the schedule of backups.
#include "rebalance/placement/placement.h"
#include "tests/formats/golden_file.h"

namespace decree::formats {
namespace {

TEST(GoldenRestoreTest, CommandsRowsAndSavedSettingsStayTheSame) {
  using namespace rebalance;
  GoldenFile file("restore.txt", DECREE_TESTDATA "/formats/v8");
  const auto expect = [&](const std::string& name, const std::string& bytes) {
    EXPECT_EQ(file.Bytes(name, bytes), bytes) << name << kAdvice;
  };
  PlacementState state;
  std::uint64_t slot = 0;
  const auto apply = [&](const std::string& name, const PlacementChange& change) {
    expect(name, Encode(change));
    ++slot;
    EXPECT_EQ(state.Apply(Slot{slot}, 1000 * slot, {{}, change}).code, Errc::kOk) << name;
  };
  const NodeRecord founder{.disks = {{Incarnation{7}}}};
  apply("BootstrapToRestore", BootstrapToRestore{Founding{{1}, 0, 5, kFormatLevel8, {founder}}});
  apply("SetToken", SetToken{{"app", {Role::kWrite, "app/"}, {9}}});
  const std::string settings = state.SaveSettings(true);
  expect("SavedSettings", settings);
  apply("BeginRestore", BeginRestore{state.store().attempt, "monday", true});
  apply("EndRestore", EndRestore{state.store().attempt, true, 55, 3, settings});
  apply("SetBackupSchedule", SetBackupSchedule{"file:///a", 300'000, 77, 5});
  apply("SetShutdown", SetShutdown{ShutdownPhase::kReadOnly});
  expect("ShardMap", Encode(state.Map()));
  for (const auto& [key, value] : state.TakeChangedRows()) {
    if (key == "po" || key == "pb") expect("Row-" + key, *value);
  }
  apply("SetEphemeral", SetEphemeral{NodeId{1}});
  for (const auto& [key, value] : state.TakeChangedRows()) {
    if (key.starts_with("pu")) expect("Row-pu", *value);
  }
  apply("PauseAllMoves", PauseAllMoves{});
  for (const auto& [key, value] : state.TakeChangedRows()) {
    if (key == "pg") expect("Row-pg", *value);
  }
}

}  // namespace
}  // namespace decree::formats

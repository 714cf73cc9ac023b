// The fact of a restore, the settings that a backup brings, and the schedule of backups.
#include <gtest/gtest.h>

#include "placement_fixture.h"

namespace decree::rebalance {
namespace {

class PlacementStoreTest : public testing::Test, protected TestCluster {
 protected:
  PlacementStoreTest() { Do(RaiseFormatLevel{kFormatLevel8, state.Members()}); }

  static TokenEntry Token(const std::string& name, unsigned char hash) {
    return {name, {Role::kWrite}, {hash}};
  }
  std::uint64_t Begin(const std::string& backup = "monday") {
    const CommandResult begun = Do(BeginRestore{state.store().attempt, backup});
    EXPECT_EQ(begun.code, Errc::kOk) << begun.detail;
    return begun.version;
  }
  PlacementState Reopened() const {
    return PlacementState::FromRows({rows.begin(), rows.end()}).value();
  }
};

TEST_F(PlacementStoreTest, ClientsAreRefusedFromTheBeginningToTheEnd) {
  const std::uint64_t version = state.version();
  const std::uint64_t attempt = Begin();
  EXPECT_FALSE(state.Map().store.admits_clients());
  EXPECT_GT(state.version(), version);
  EXPECT_EQ(Reopened().store(), state.store());
  EXPECT_EQ(Do(EndRestore{attempt, true, 55, 3}).code, Errc::kOk);
  EXPECT_EQ(Decode<ShardMap>(Encode(state.Map()))->store,
            (StoreStatus{55, 3, RestorePhase::kDone}));
}

TEST_F(PlacementStoreTest, ARestorerThatWasPausedBeforeItsBeginningDoesNotBegin) {
  const std::uint64_t seen = state.store().attempt;
  Do(EndRestore{Begin(), true, 55, 1});
  EXPECT_EQ(Do(BeginRestore{seen, "monday"}).code, Errc::kConflict);
  EXPECT_TRUE(state.store().status.admits_clients());
}

TEST_F(PlacementStoreTest, OnlyTheLastAttemptAtTheSameBackupEndsARestore) {
  const std::uint64_t first = Begin();
  EXPECT_EQ(Do(BeginRestore{first, "tuesday"}).code, Errc::kConflict);
  const std::uint64_t second = Begin();
  EXPECT_GT(second, first + 1) << "the fence of the first attempt would refuse the second";
  EXPECT_EQ(Do(EndRestore{first, true, 55, 1}).code, Errc::kConflict);
  EXPECT_EQ(Do(EndRestore{second}).code, Errc::kOk);
  EXPECT_EQ(state.store().status, (StoreStatus{0, 0, RestorePhase::kAbandoned}));
  EXPECT_EQ(Do(EndRestore{state.store().attempt, true, 55, 1}).code, Errc::kConflict);
}

TEST_F(PlacementStoreTest, ABackupBringsSettingsAndTokensButThoseOfTheNewClusterWin) {
  TestCluster old;
  old.Do(RaiseFormatLevel{kFormatLevel8, old.state.Members()});
  old.Do(ChangeLevel5Settings{
      70, {{.replicas = 5, .moves_per_disk = 4}, {}, {{"a"}}, {{.automatic = true}}}, false});
  old.Do(SetToken{Token("app", 1)});
  old.Do(SetToken{Token("ops", 2)});
  EXPECT_LT(old.state.SaveSettings(false).size() + 2 * sizeof(TokenHash),
            old.state.SaveSettings(true).size());
  Do(ChangeSettings{.moves_per_disk = 9});
  Do(SetToken{Token("ops", 3)});

  EXPECT_EQ(Do(EndRestore{Begin(), true, 55, 1, old.state.SaveSettings(true)}).code, Errc::kOk);
  Settings expected = old.state.settings();
  expected.moves_per_disk = 9;
  EXPECT_EQ(Reopened().settings(), expected);
  EXPECT_EQ(Reopened().Tokens().tokens, (std::vector{Token("app", 1), Token("ops", 3)}));
}

TEST_F(PlacementStoreTest, ABackupNeverLowersTheNumberOfCopies) {
  const std::string settings = TestCluster(1, /*replicas=*/1).state.SaveSettings(true);
  EXPECT_EQ(Do(EndRestore{Begin(), true, 55, 1, settings}).code, Errc::kOk);
  EXPECT_EQ(state.settings().replicas, 3U);
}

TEST_F(PlacementStoreTest, SettingsInAnUnknownFormatLeaveTheRestoreUnfinished) {
  std::string settings = state.SaveSettings(true);
  ++settings[0];
  EXPECT_EQ(Do(EndRestore{Begin(), true, 55, 1, settings}).code, Errc::kImpossible);
  EXPECT_FALSE(state.store().status.admits_clients());
}

TEST_F(PlacementStoreTest, OnlyASuccessOrAnotherLocationRenewsTheSchedule) {
  Do(SetBackupSchedule{"file:///a", 1000});
  const std::size_t decrees = state.decrees().size();
  Do(SetBackupSchedule{"file:///a", 1000, 77, 5});
  BackupScheduleRecord expected = state.backup_schedule();
  PassTime(60'000);
  Do(SetBackupSchedule{"file:///a", 2000});  // as each start of a node does
  expected.every_ms = 2000;
  EXPECT_EQ(Reopened().backup_schedule(), expected);
  EXPECT_EQ(expected.backup_time_ms, 77U);
  EXPECT_EQ(state.decrees().size(), decrees);
  Do(SetBackupSchedule{"file:///b", 2000});
  EXPECT_EQ(state.backup_schedule().content, 0U) << "the new location holds nothing yet";
}

}  // namespace
}  // namespace decree::rebalance

// Claims, heartbeats and generations at a location.
#include "client/backup/location/take_over.h"
#include "tests/backup/location_fixture.h"

namespace decree::bulk::test {
namespace {

using namespace std::chrono_literals;
using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

class OwnerTest : public LocationTest {
 protected:
  // Returns how many seconds the claim took, or `limit` if it still waits.
  int SecondsToClaim(
      Claimant& claimant, int limit, const std::function<void(int)>& meanwhile = [](int) {}) {
    for (int second = 0; second < limit; ++second, Wait(1000)) {
      meanwhile(second);
      const Result<ClaimProgress> step = claimant.Step(other_.repository);
      if (step && step->generation) return second;
    }
    return limit;
  }
  std::uint64_t Beat(std::uint64_t cluster) {
    return Heartbeat(repository_, {cluster}, 20s).value();
  }
  static UploadOptions OfStore(std::uint64_t cluster, bool take_over = false) {
    return {.cluster = cluster, .take_over = take_over, .store = {.id = 1}};
  }

  Claimant claimant_{{2}, 5min};
};

TEST_F(OwnerTest, AClaimantWaitsUntilTheLocationIsCreated) {
  EXPECT_FALSE(IsCreated(repository_).value());
  EXPECT_THAT(claimant_.Step(repository_).value().message, HasSubstr("decree backups init"));
  EXPECT_THAT(bucket_.objects, IsEmpty());
  ASSERT_TRUE(CreateLocation(repository_) && CreateLocation(repository_));
  EXPECT_TRUE(IsCreated(repository_).value());
  EXPECT_EQ(claimant_.Step(repository_).value().generation, 1);
}

TEST_F(OwnerTest, ARunningOwnerStaysUntilItsRelease) {
  Beat(1);
  EXPECT_EQ(SecondsToClaim(claimant_, 600,
                           [&](int second) {
                             if (second % 20 == 0) Beat(1);
                           }),
            600);
  const ClaimProgress waiting = claimant_.Step(other_.repository).value();
  EXPECT_EQ(waiting.owner, 1);
  EXPECT_THAT(waiting.message, AllOf(HasSubstr(ToHex64(1)), HasSubstr("decree restore")));
  ASSERT_TRUE(Release(repository_, 1));
  EXPECT_EQ(claimant_.Step(other_.repository).value().generation, 2);
  EXPECT_EQ(Claimant({2}, 5min).Step(repository_).value().generation, 2);  // its next leader
  EXPECT_EQ(CodeOf(Heartbeat(repository_, {1}, 20s)), Errc::kWrongCluster);
  EXPECT_EQ(CodeOf(BackUp(repository_, old_)), Errc::kWrongCluster);
  ASSERT_TRUE(Release(repository_, 1));
  EXPECT_THAT(bucket_.Names(kOwnerFolder), SizeIs(3));  // the former owner's are gone
  EXPECT_EQ(Claimant({3}, 5min).Step(repository_).value().owner, 2);
}

TEST_F(OwnerTest, ASilentOwnerIsReplacedAfterThreeOfItsOwnPeriods) {
  ASSERT_TRUE(Heartbeat(repository_, {1}, 7s));
  EXPECT_EQ(SecondsToClaim(claimant_, 100), 21);
}

TEST_F(OwnerTest, ADamagedHeartbeatIsNoRelease) {
  Beat(1);
  bucket_.objects.at("owners/heartbeat-" + ToHex64(1)).bytes = "0";
  EXPECT_EQ(SecondsToClaim(claimant_, 100), 60);
}

TEST_F(OwnerTest, AnOutageDoesNotCountAsSilence) {
  Beat(1);
  const auto fail_for_a_while = [&](int second) {
    other_.store->before = [second](Request, const std::string&) {
      return second >= 10 && second < 200 ? Status(Errc::kUnavailable) : Status();
    };
  };
  EXPECT_EQ(SecondsToClaim(claimant_, 999, fail_for_a_while), 260);
}

TEST_F(OwnerTest, OneOffBackupsMakeNobodyWait) {
  Commit(old_);
  EXPECT_EQ(claimant_.Step(repository_).value().generation, 2);
}

TEST_F(OwnerTest, AClaimantWithAnotherKeyWritesNothing) {
  Commit(old_);
  const auto before = bucket_.Names("");
  const Process user(bucket_, CipherOf('k'));
  EXPECT_EQ(CodeOf(claimant_.Step(user.repository)), Errc::kUnauthorized);
  EXPECT_EQ(CodeOf(CreateLocation(user.repository)), Errc::kUnauthorized);
  EXPECT_EQ(bucket_.Names(""), before);
}

TEST_F(OwnerTest, OfTwoClaimantsThatSawNoRivalOnlyOneWins) {
  ASSERT_TRUE(CreateLocation(repository_));
  Claimant rival({3}, 5min);
  store_.before = Once(Request::kPut, kOwnerFolder,
                       [&] { EXPECT_EQ(rival.Step(other_.repository).value().generation, 1); });
  EXPECT_EQ(claimant_.Step(repository_).value().owner, 3);
  EXPECT_EQ(Beat(3), 1);
}

TEST_F(OwnerTest, AGenerationIsAtLeastTheStoresAndAboveAllAtTheLocation) {
  const StoreMetadata store{9, 5, "settings"};
  const BackupId first = Commit(old_, {.cluster = 1, .store = store});
  EXPECT_EQ(repository_.Choose({}).value().store, store);
  EXPECT_EQ(Commit(old_, {.cluster = 2, .take_over = true, .store = store}).generation, 6);
  for (const std::string& name : bucket_.Names(kOwnerFolder)) bucket_.objects.erase(name);
  EXPECT_EQ(CodeOf(BackUp(repository_, old_)), Errc::kWrongCluster);
  EXPECT_EQ(Beat(2), 7);
  EXPECT_EQ(Commit(old_, {.cluster = 2, .store = {9, 20, ""}}).generation, 20);
  EXPECT_THAT(Packs(), ElementsAre(PackId{first.upload, 0}.Name()));
}

TEST_F(OwnerTest, AFormerOwnersLateCommitFailsAndIsNotTheNewest) {
  Commit(old_);
  Wait(kMinuteMs);
  BackupId successor;
  store_.before = Once(Request::kPut, kIndexFolder, [&] {
    successor = BackUp(other_.repository, old_, OfStore(2, true)).value().id;
  });
  EXPECT_EQ(CodeOf(BackUp(repository_, new_, OfStore(1), 5000)), Errc::kWrongCluster);
  EXPECT_EQ(repository_.Choose({}).value().id, successor);
  EXPECT_EQ(repository_.Choose(successor.time_ms + 5001).value().id, successor);
  EXPECT_TRUE(Restores(repository_.Choose(successor.time_ms + 5000).value().id, new_));
  EXPECT_EQ(repository_.Choose(successor.time_ms - 1).value().id.generation, 1);
}

TEST_F(OwnerTest, TheLaterBackupIsTheNewestAfterARestoreHasChangedTheOwnersStore) {
  for (const std::uint64_t store : {5, 9, 2}) {
    const BackupId id = Commit(new_, {.cluster = 1, .store = {store, 1}});
    EXPECT_EQ(repository_.Choose({}).value().id, id);
    Wait(kMinuteMs);
  }
}

TEST_F(OwnerTest, TakingOverStoresOnlyAnIndexAndCanBeRepeated) {
  const BackupIndex restored =
      BackUp(repository_, old_, {.cluster = 1, .store = {1, 0, "settings"}}).value();
  Wait(9 * kDayMs);
  EXPECT_EQ(CodeOf(TakeOver(repository_, restored, 2)), Errc::kWrongCluster);
  ASSERT_TRUE(claimant_.Step(repository_).value().generation);
  const BackupIndex taken = TakeOver(repository_, restored, 2).value();
  EXPECT_EQ(taken.store, (StoreMetadata{1, 2, "settings"}));
  EXPECT_EQ(taken.id.time_ms, bucket_.now_ms);
  const BackupId later = Commit(old_, OfStore(2));
  EXPECT_EQ(TakeOver(repository_, restored, 2).value().id, later);
  EXPECT_THAT(Packs(), SizeIs(1));
  Wait(2 * kDayMs);
  EXPECT_EQ(Prune(repository_, {.keep = 24h}).value().kept_backups, 1);
  EXPECT_TRUE(Restores(later, old_));
}

TEST_F(OwnerTest, NoTakeOverNamesPacksThatAPruneIsDeleting) {
  const BackupIndex restored = BackUp(repository_, old_).value();
  Commit(new_);
  Wait(2 * kDayMs);
  ASSERT_TRUE(claimant_.Step(repository_).value().generation);
  store_.before = Once(Request::kDelete, kIndexFolder, [&] {
    EXPECT_EQ(CodeOf(TakeOver(other_.repository, restored, 2)), Errc::kConflict);
  });
  EXPECT_EQ(Prune(repository_, {.keep = 24h}).value().deleted_packs, 1);
}

TEST_F(OwnerTest, RetentionGoesByTheStore) {
  std::vector<std::string> names;
  for (std::uint64_t cluster = 1; cluster <= 5; ++cluster, Wait(kHourMs)) {
    names.push_back(Commit(old_, OfStore(cluster, true)).Name());
  }
  const BackupId stranger = Commit(new_, {.cluster = 6, .take_over = true});
  Wait(2 * kDayMs);
  ASSERT_TRUE(Prune(repository_, {}));
  EXPECT_THAT(Indexes(), ElementsAre(stranger.Name(), names.back()));
}

TEST_F(OwnerTest, TheBackupsOfRelease070AreItsHeartbeat) {
  BackupIndex index = BackUp(repository_, old_).value();
  std::erase_if(bucket_.objects, [](const auto& each) { return !each.first.starts_with("packs"); });
  index.id.generation = index.store.generation = 0;
  const auto back_up = [&](int second) {
    if (second % 300 != 0 || second > 1200) return;
    index.id.order_ms = index.id.time_ms = index.id.upload.low = bucket_.now_ms;
    bucket_.objects[index.id.Name()] = {EncodeIndex(index, {}), bucket_.now_ms};
  };
  EXPECT_EQ(SecondsToClaim(claimant_, 9999, back_up), 1200 + 900);
  for (const std::string& name : bucket_.Names(kOwnerFolder)) bucket_.objects.erase(name);
  Wait(kMinuteMs);
  EXPECT_EQ(Claimant({3}, 5min).Step(repository_).value().generation, 1);
  const BackupId taken = TakeOver(repository_, repository_.Choose({}).value(), 3).value().id;
  EXPECT_EQ(taken.store, 1);
  EXPECT_EQ(bucket_.objects.at(std::string(kFormatMarkName)).bytes, FormatMark());
  EXPECT_EQ(repository_.Choose({}).value().id, taken);
  EXPECT_TRUE(Restores(taken, old_));
}

}  // namespace
}  // namespace decree::bulk::test

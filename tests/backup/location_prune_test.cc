// The retention, and the interleavings that location_random_test.cc reaches too rarely.
#include "tests/backup/actor_scheduler.h"
#include "tests/backup/location_fixture.h"

namespace decree::bulk::test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::SizeIs;

constexpr Retention kOneDay{.keep = std::chrono::days(1)};

class PruneTest : public LocationTest {
 protected:
  // The store confirms the index of `files` only after a prune has found their pack old and unused.
  // That prune then pauses before it deletes the pack, while `meanwhile` runs.
  void CommitLateBesidePrune(const Files& files, const std::function<void()>& meanwhile,
                             std::int64_t cluster_ahead_ms = 0) {
    ActorScheduler scheduler([start_ms = bucket_.now_ms, this](std::uint64_t now_ms) {
      bucket_.now_ms = std::max(bucket_.now_ms, start_ms + now_ms);
    });
    Process pruner(bucket_);
    other_.store->before =
        Once(Request::kPut, kIndexFolder, [&] { scheduler.Sleep(26 * kHourMs); });
    pruner.store->before =
        Once(Request::kDelete, kPackFolder, [&] { scheduler.Sleep(3 * kHourMs); });
    scheduler.After(0, [&] {
      scheduler.Start([&] {
        EXPECT_EQ(CodeOf(BackUp(other_.repository, files, {.cluster = 1}, cluster_ahead_ms)),
                  Errc::kDeadlineExceeded);
      });
    });
    scheduler.After(25 * kHourMs, [&] {
      scheduler.Start([&] { EXPECT_EQ(Prune(pruner.repository, {}).value().deleted_packs, 1); });
    });
    scheduler.After(27 * kHourMs, meanwhile);
    scheduler.Run();
    other_.store->before = {};
  }
};

TEST_F(PruneTest, KeepsAllOfOneDayAndTheLastOfEachEarlierDay) {
  std::vector<std::string> names;  // at 0:00, 6:00, 12:00 and 18:00 of six days
  for (int i = 0; i < 24; ++i) {
    names.push_back(Commit({{"1.sst", std::to_string(i)}, {"2.sst", "shared"}}).Name());
    Wait(6 * kHourMs);
  }
  const PruneReport report = Prune(repository_, {.keep = std::chrono::days(3)}).value();
  EXPECT_THAT(Indexes(),
              ElementsAre(names[23], names[22], names[21], names[20], names[19], names[15]));
  EXPECT_EQ(report.kept_backups, 6);
  EXPECT_EQ(report.deleted_backups, 18);
  EXPECT_EQ(report.deleted_packs, 17);  // the first holds the shared table
  EXPECT_TRUE(report.status());
  EXPECT_TRUE(Restores(*BackupId::FromName(names[15]), {{"1.sst", "15"}, {"2.sst", "shared"}}));
}

TEST_F(PruneTest, TheNewestStaysForEver) {
  Commit(old_);
  const BackupId newest = Commit(new_);
  Wait(9999 * kDayMs);
  EXPECT_EQ(CodeOf(Prune(repository_, {.keep_all = std::chrono::hours(23)})),
            Errc::kInvalidArgument);
  ASSERT_TRUE(Prune(repository_, kOneDay));
  EXPECT_THAT(Indexes(), SizeIs(1));
  EXPECT_THAT(Packs(), SizeIs(1));
  EXPECT_TRUE(Restores(newest, new_));
}

TEST_F(PruneTest, AnUnattendedPruneOutlastsAClockThatIsAYearAheadForADay) {
  for (int day = 0; day < 5; ++day, Wait(kDayMs)) Commit({{"1.sst", std::to_string(day)}});
  Wait(365 * kDayMs);
  Commit(new_);
  Wait(23 * kHourMs);
  EXPECT_EQ(Prune(repository_, {.unattended = true}).value().deleted_backups, 0);
}

TEST_F(PruneTest, AnUnreadableOrForeignIndexKeepsAllPacks) {
  const BackupId id = Commit(old_);
  bucket_.objects[PackId{}.Name()] = bucket_.objects["packs/notes.txt"] = {};
  Wait(2 * kDayMs);
  bucket_.objects["index/notes.txt"] = {};
  EXPECT_THAT(MessageOf(Prune(repository_, {}).value().status()), HasSubstr("index/notes.txt"));
  bucket_.objects.erase("index/notes.txt");
  ++bucket_.objects[id.Name()].bytes[20];
  EXPECT_THAT(MessageOf(Prune(repository_, {}).value().status()), HasSubstr(id.Name()));
  EXPECT_THAT(Packs(), SizeIs(3));
  --bucket_.objects[id.Name()].bytes[20];
  EXPECT_TRUE(Prune(repository_, {}).value().status());
  EXPECT_THAT(Packs(), ElementsAre(PackId{id.upload, 0}.Name(), "packs/notes.txt"));
}

TEST_F(PruneTest, ABackupThatLacksAPackIsReportedAndReplacesNoOther) {
  const BackupId intact = Commit(old_);
  const std::string lost = PackId{Commit(new_).upload, 0}.Name();
  bucket_.objects.erase(lost);
  Wait(99 * kDayMs);
  EXPECT_THAT(MessageOf(Prune(repository_, kOneDay).value().status()), HasSubstr(lost));
  EXPECT_TRUE(Restores(intact, old_));
}

TEST_F(PruneTest, NoBackupBuildsOnALateIndex) {
  for (const std::int64_t cluster_ahead_ms : {0, 72'000'000}) {
    bucket_.objects.clear();
    BackupId next;
    CommitLateBesidePrune(new_, [&] { next = Commit(new_); }, cluster_ahead_ms);
    EXPECT_TRUE(Restores(next, new_)) << cluster_ahead_ms;
  }
}

TEST_F(PruneTest, ALateIndexReplacesNoOther) {
  const BackupId intact = Commit(old_);
  CommitLateBesidePrune(new_, [&] {
    Wait(2 * kDayMs);
    EXPECT_TRUE(Prune(repository_, kOneDay));
  });
  EXPECT_TRUE(Restores(intact, old_));
}

// Each page is right, but the listing has none of the indexes that name the shared pack.
TEST_F(PruneTest, AListingThatMissesABackupAndItsBaseDeletesNothing) {
  Commit(old_);
  Wait(2 * kDayMs);
  const Files both{*old_.begin(), *new_.begin()};
  BackupId missed;
  const auto upload = Upload::Begin(other_.repository, {.cluster = 1}).value();
  const IndexShard shard = upload->CopyShard({}, SourceOf(both)).value();
  Commit({{"3.sst", "by a second leader"}});
  store_.page_size = 1;
  store_.after = Once(Request::kListPage, kIndexFolder, [&] {
    Wait(kHourMs);
    missed = upload->Commit({bucket_.now_ms, bucket_.now_ms, true}, {shard}).value().id;
    Wait(23 * kHourMs);
    EXPECT_EQ(Prune(other_.repository, kOneDay).value().deleted_backups, 1);
  });
  EXPECT_EQ(CodeOf(Prune(repository_, kOneDay)), Errc::kDeadlineExceeded);
  EXPECT_TRUE(Restores(missed, both));
}

TEST_F(PruneTest, AClockThatGoesBackDuringTheListingDeletesNothing) {
  BackupId missed;
  Wait(2 * kDayMs);
  store_.after = Once(Request::kListPage, kIndexFolder, [&] {
    bucket_.now_ms -= 2 * kDayMs;
    missed = BackUp(other_.repository, old_).value().id;
  });
  EXPECT_EQ(CodeOf(Prune(repository_, {})), Errc::kDeadlineExceeded);
  EXPECT_TRUE(Restores(missed, old_));
}

}  // namespace
}  // namespace decree::bulk::test

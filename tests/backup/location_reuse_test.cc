// What a backup reuses: packs of its base, which it rereads, and packs of failed attempts.
#include "client/backup/location/reread.h"
#include "tests/backup/location_fixture.h"

namespace decree::bulk::test {
namespace {

using testing::Each;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

constexpr Retention kDiscard{.discard_unfinished = true};

class ReuseTest : public LocationTest {
 protected:
  // With `small_`, each gets its own pack.
  static Files Tables(int count, std::size_t bytes = 10) {
    Files files;
    for (int i = 0; i < count; ++i) {
      files[std::to_string(i) + ".sst"] = std::string(bytes, static_cast<char>('a' + i));
    }
    return files;
  }

  // A new process, which is killed once it has stored so many packs.
  Result<BackupIndex> Attempt(const Files& files, std::size_t packs) {
    const Process process(bucket_, {}, ++processes_, 10);
    process.store->before = [&](Request, const std::string&) {
      return process.store->puts < packs ? Status() : Errc::kUnavailable;
    };
    return BackUp(process.repository, files);
  }

  void CountPackReads() {
    small_.store->before = [this](Request request, const std::string& name) {
      if (request == Request::kGet && name.starts_with(kPackFolder)) ++reads_[name];
      return Status();
    };
  }

  Process small_{bucket_, {}, 3, 10};
  std::uint64_t processes_ = 10;
  std::map<std::string, int> reads_;
};

TEST_F(ReuseTest, ADamagedFileIsStoredAgainAndItsBackupsAreLostForGood) {
  const Files files = Tables(3);
  const BackupId intact = Commit(old_);
  const BackupId first = BackUp(small_.repository, files).value().id;
  const BackupId second = Commit(files);
  const std::string pack = PackId{first.upload, 1}.Name();
  ++bucket_.objects.at(pack).bytes[3];
  const auto upload = Upload::Begin(repository_, {1}).value();
  EXPECT_THAT(MessageOf(upload->base_status()), HasSubstr(pack));
  const IndexShard shard = upload->CopyShard({}, SourceOf(files)).value();
  const BackupId repaired = upload->Commit({1, bucket_.now_ms, true}, {shard}).value().id;
  EXPECT_EQ(bucket_.objects.at(PackId{repaired.upload, 0}.Name()).bytes, files.at("1.sst"));
  EXPECT_TRUE(Restores(repaired, files));
  EXPECT_THAT(FindLostBackups(other_.repository).value(), ElementsAre(second, first));
  EXPECT_THAT(Prune(other_.repository, {}).value().lost, ElementsAre(second, first));

  const auto index = bucket_.objects.extract(repaired.Name());
  Wait(99 * kDayMs);
  ASSERT_TRUE(Prune(repository_, {}));
  EXPECT_TRUE(Restores(intact, old_));
  Commit(new_);
  Wait(kDayMs);
  EXPECT_TRUE(Prune(repository_, {}).value().status());
  EXPECT_THAT(Packs(), SizeIs(1));
}

TEST_F(ReuseTest, OneFaultyTransferMarksNoPack) {
  char& byte = bucket_.objects.at(PackId{Commit(old_).upload, 0}.Name()).bytes[0];
  ++byte;
  store_.after = Once(Request::kGet, kPackFolder, [&] { --byte; });
  EXPECT_TRUE(Upload::Begin(repository_, {1}).value()->base_status());
}

TEST_F(ReuseTest, EachPackOfALargeStoreIsReadOnceInACycle) {
  const Files files = Tables(20, kPackBytes / 19);
  ASSERT_TRUE(BackUp(small_.repository, files));
  CountPackReads();
  for (int day = 1; day <= 6; ++day) {
    EXPECT_LT(reads_.size(), 20);
    Wait(kDayMs);
    ASSERT_TRUE(BackUp(small_.repository, files));
  }
  EXPECT_THAT(reads_, SizeIs(20));
  EXPECT_THAT(reads_, Each(testing::Pair(testing::_, 1)));

  // Runs that have time for one pack each catch up.
  Wait(30 * kDayMs);
  for (int run = 0; run < 20; ++run) {
    ASSERT_TRUE(BackUp(small_.repository, files, {.cluster = 1, .reread_limit = {}}));
  }
  EXPECT_THAT(reads_, Each(testing::Pair(testing::_, 2)));
}

TEST_F(ReuseTest, AFirstBackupProgressesAcrossProcessesAndPrunes) {
  const Files files = Tables(8);
  for (int day = 0; day < 3; ++day) {
    EXPECT_FALSE(Attempt(files, 2));
    Wait(2 * kDayMs);
    EXPECT_EQ(Prune(repository_, {}).value().deleted_packs, 0);
  }
  const BackupId id = Attempt(files, 4).value().id;
  EXPECT_THAT(Packs(), SizeIs(8));
  Wait(kDayMs);
  EXPECT_EQ(Prune(repository_, {}).value().deleted_packs, 0);
  EXPECT_THAT(bucket_.Names("unfinished/"), IsEmpty());
  EXPECT_TRUE(Restores(id, files));
}

TEST_F(ReuseTest, LeftoversThatNobodyUsesGo) {
  EXPECT_FALSE(Attempt(Tables(8), 2));
  Wait(7 * kDayMs);
  EXPECT_EQ(Prune(repository_, {}).value().deleted_packs, 2);
  EXPECT_FALSE(Attempt(Tables(8), 2));
  Commit(old_);
  Wait(kDayMs);
  EXPECT_EQ(Prune(repository_, {}).value().deleted_packs, 2);
}

TEST_F(ReuseTest, ADamagedNoteOrALostPackIsNotUsed) {
  const Files files = Tables(8);
  EXPECT_FALSE(Attempt(files, 3));
  ++bucket_.objects.at(bucket_.Names("unfinished/")[0]).bytes[5];
  bucket_.objects.at(Packs()[1]).bytes.pop_back();
  EXPECT_TRUE(Restores(Attempt(files, 99).value().id, files));
  EXPECT_THAT(Packs(), SizeIs(10));
}

TEST_F(ReuseTest, APruneFreesAFullLocationAtOnce) {
  const BackupId first = Commit(old_);
  for (const std::string_view refused : {kPackFolder, kIndexFolder}) {
    small_.store->before = [&](Request request, const std::string& name) {
      const bool full = request == Request::kPut && name.starts_with(refused) && Packs().size() > 3;
      return full ? Status(Errc::kNoSpace) : Status();
    };
    for (int i = 0; i < 3; ++i) {
      EXPECT_EQ(CodeOf(BackUp(small_.repository, Tables(8))), Errc::kNoSpace);
    }
    EXPECT_EQ(Prune(repository_, {}).value().deleted_packs, 0);
    ASSERT_TRUE(Prune(repository_, kDiscard));
    EXPECT_THAT(Packs(), ElementsAre(PackId{first.upload, 0}.Name()));
  }
}

TEST_F(ReuseTest, APruneDiscardsNoPackOfABackupThatIsCommitting) {
  small_.store->before = Once(Request::kPut, kIndexFolder, [&] {
    EXPECT_EQ(Prune(repository_, kDiscard).value().deleted_packs, 0);
  });
  EXPECT_TRUE(Restores(BackUp(small_.repository, Tables(4)).value().id, Tables(4)));
}

TEST_F(ReuseTest, ABackupFailsIfAPruneIsDiscardingItsPacks) {
  const Files files = Tables(4);
  const auto upload = Upload::Begin(small_.repository, {1}).value();
  const IndexShard shard = upload->CopyShard({}, SourceOf(files)).value();
  store_.before = Once(Request::kDelete, kPackFolder, [&] {
    EXPECT_EQ(CodeOf(upload->Commit({1, 2, true}, {shard})), Errc::kConflict);
  });
  EXPECT_EQ(Prune(repository_, kDiscard).value().deleted_packs, 3);
  EXPECT_THAT(Indexes(), IsEmpty());
}

TEST_F(ReuseTest, AFileThatSpansPacksIsResumedPrunedAndReread) {
  const Files files{{"1.sst", std::string(kPackBytes, 'a') + std::string(kPackBytes, 'b') + "c"}};
  EXPECT_FALSE(Attempt(files, 1));
  const BackupId first = Commit(files);
  EXPECT_THAT(Packs(), SizeIs(3));
  Wait(6 * kDayMs);
  EXPECT_EQ(Prune(repository_, {}).value().deleted_packs, 0);
  EXPECT_TRUE(Restores(first, files));
  ++bucket_.objects.at(PackId{first.upload, 0}.Name()).bytes.back();  // the file's second
  EXPECT_TRUE(Restores(Commit(files), files));
  EXPECT_THAT(FindLostBackups(repository_).value(), ElementsAre(first));
}

}  // namespace
}  // namespace decree::bulk::test

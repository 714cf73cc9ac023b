#include <thread>

#include "tests/backup/location_fixture.h"

namespace decree::bulk::test {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

// No two pieces are equal.
std::string Pattern(std::size_t bytes, std::uint64_t seed) {
  Random random(seed);
  std::string text(bytes, 'x');
  for (std::size_t at = 0; at < bytes; at += 997) text[at] = static_cast<char>(random.Next());
  return text;
}

using UploadTest = LocationTest;

TEST_F(UploadTest, FilesOfEverySizeReadBackAndTakeFewRequests) {
  const std::map<std::size_t, std::size_t> packs_by_size{
      {0, 0}, {1, 1}, {kPackBytes - 1, 1}, {kPackBytes, 1}, {kPackBytes + 1, 2}};
  for (const ObjectCipher& cipher : {ObjectCipher(), CipherOf('k')}) {
    for (const auto& [size, packs] : packs_by_size) {
      Bucket bucket;
      const Process process(bucket, cipher);
      const Files files{{cipher.encrypts() ? "1.sst" : "MANIFEST", Pattern(size, 1)}};
      const BackupIndex index = BackUp(process.repository, files).value();
      EXPECT_TRUE(ReadBack(process.repository, index.id).value() == files) << size;
      EXPECT_EQ(index.Bytes(), size);
      EXPECT_EQ(process.store->puts, packs + 1) << size;
    }
  }
}

TEST_F(UploadTest, SmallFilesOfManyThreadsSharePacks) {
  constexpr std::uint32_t kShards = 4;
  std::vector<Files> files(kShards);
  for (std::uint32_t i = 0; i < 400; ++i) {
    files[i % kShards][std::to_string(i) + ".sst"] = Pattern(50'000, i);
  }
  const auto upload = Upload::Begin(repository_, {}).value();
  std::vector<IndexShard> shards(kShards);
  {
    std::vector<std::jthread> threads;
    threads.reserve(kShards);
    for (std::uint32_t i = 0; i < kShards; ++i) {
      threads.emplace_back(
          [&, i] { shards[i] = upload->CopyShard({i}, SourceOf(files[i])).value(); });
    }
  }
  const BackupIndex index = upload->Commit({1, 2, true}, shards).value();
  EXPECT_THAT(Packs(), SizeIs(3));  // for 20 MB
  for (const IndexShard& shard : index.shards) {
    for (const IndexFile& file : shard.files) {
      EXPECT_TRUE(repository_.ReadExtent(file.extents.at(0)).value() == files[shard.id][file.name]);
    }
  }
}

TEST_F(UploadTest, AnUnchangedBackupStoresOnlyItsIndexAndReadsNoTable) {
  const Files files{{"1.sst", "table"}, {"CURRENT", "current"}, {"LOCK", ""}};
  const BackupId first = Commit(files);
  const auto upload = Upload::Begin(repository_, {.cluster = 1}).value();
  EXPECT_EQ(upload->base(), first);
  EXPECT_EQ(upload->NodeOfBase(0), 2);
  BackupSource source = SourceOf(files);
  source.read = [read = source.read](const BackupFile& file, std::uint64_t offset) {
    EXPECT_EQ(file.name, "CURRENT");
    return read(file, offset);
  };
  const BackupId second =
      upload->Commit({1, 2, true}, {upload->CopyShard({}, source).value()}).value().id;
  EXPECT_EQ(store_.puts, 3);
  EXPECT_EQ(upload->bytes_uploaded(), bucket_.objects.at(second.Name()).bytes.size());
  EXPECT_TRUE(Restores(second, files));
  Commit(files, {.cluster = 1, .full = true});
  EXPECT_THAT(Packs(), SizeIs(2));
}

TEST_F(UploadTest, AFileWithTheSameNameAndSizeButOtherBytesIsStored) {
  Commit({{"1.sst", "aaaa"}, {"CURRENT", "bbbb"}});
  const Files changed{{"1.sst", "cccc"}, {"CURRENT", "dddd"}};
  EXPECT_TRUE(Restores(Commit(changed), changed));
}

TEST_F(UploadTest, AnotherClusterMustTakeOver) {
  const BackupId first = Commit(old_);
  EXPECT_EQ(CodeOf(BackUp(repository_, new_, {.cluster = 2})), Errc::kWrongCluster);
  EXPECT_EQ(store_.puts, 2);
  Commit(new_, {.cluster = 2, .take_over = true});
  EXPECT_TRUE(Restores(Commit(new_, {.cluster = 2}), new_));
  EXPECT_EQ(CodeOf(BackUp(repository_, old_)), Errc::kWrongCluster);
  EXPECT_TRUE(Restores(first, old_));
}

TEST_F(UploadTest, ChooseFindsTheNewestUpToATime) {
  EXPECT_EQ(CodeOf(repository_.Choose({})), Errc::kNotFound);
  const BackupId first = Commit(old_);
  const BackupId ahead = BackUp(repository_, old_, {.cluster = 1}, 365 * kDayMs).value().id;
  Wait(kHourMs);
  const BackupId last = Commit(new_);
  EXPECT_EQ(repository_.Choose({}).value().id, last);
  EXPECT_EQ(repository_.Choose(ahead.time_ms).value().id, last);
  EXPECT_EQ(repository_.Choose(last.time_ms).value().id, last);
  EXPECT_EQ(repository_.Choose(last.time_ms - 1).value().id, first);
  EXPECT_EQ(CodeOf(repository_.Choose(first.time_ms - 1)), Errc::kNotFound);
  bucket_.objects[last.Name()].bytes.pop_back();
  EXPECT_EQ(CodeOf(repository_.Choose({})), Errc::kCorruption);
}

TEST_F(UploadTest, ForeignObjectsAreNotAnEmptyLocation) {
  bucket_.objects["index/"] = bucket_.objects["index/.DS_Store"] = {};
  EXPECT_EQ(CodeOf(repository_.Choose({})), Errc::kNotFound);
  bucket_.objects["index/notes.txt"] = {};
  EXPECT_EQ(CodeOf(repository_.Choose({})), Errc::kCorruption);
  EXPECT_EQ(CodeOf(BackUp(repository_, old_)), Errc::kCorruption);
  EXPECT_EQ(store_.puts, 0);
}

TEST_F(UploadTest, AnOversizedIndexIsNotRead) {
  store_.before = Once(Request::kGet, "", [] { ADD_FAILURE() << "it was read"; });
  EXPECT_EQ(CodeOf(repository_.ReadIndex({{}, kMaxIndexBytes + 1})), Errc::kCorruption);
}

TEST_F(UploadTest, AWrongMissingOrUnneededKeyIsRefusedBeforeAnyChange) {
  const std::vector<std::tuple<ObjectCipher, ObjectCipher, std::string>> cases{
      {CipherOf('k'), CipherOf('w'), "with another key"},
      {CipherOf('k'), {}, "add key_file"},
      {{}, CipherOf('k'), "is not encrypted"}};
  for (const auto& [written, used, words] : cases) {
    Bucket bucket;
    const Process writer(bucket, written);
    ASSERT_TRUE(BackUp(writer.repository, old_) && BackUp(writer.repository, new_));
    bucket.now_ms += 99 * kDayMs;
    const Process user(bucket, used, 2);
    EXPECT_THAT(MessageOf(user.repository.Choose({})), HasSubstr(words));
    EXPECT_EQ(CodeOf(BackUp(user.repository, old_, {2, true, true})), Errc::kUnauthorized);
    EXPECT_EQ(CodeOf(Prune(user.repository, {})), Errc::kUnauthorized);
    bucket.objects.begin()->second.bytes.clear();  // the older index still shows the key
    EXPECT_EQ(CodeOf(BackUp(user.repository, old_)), Errc::kUnauthorized);
    EXPECT_THAT(bucket.objects, SizeIs(6));  // with the two of the claim
  }
}

TEST_F(UploadTest, EncryptedObjectsShowNoNameContentOrKey) {
  const Process writer(bucket_, CipherOf('k'));
  ASSERT_TRUE(BackUp(writer.repository, {{"secret.sst", "secret rows"}}));
  ASSERT_THAT(bucket_.objects, SizeIs(4));
  for (const auto& [name, object] : bucket_.objects) {
    for (const char* const text : {"secret", "rows", "kkkk"}) {
      EXPECT_EQ((name + object.bytes).find(text), std::string::npos) << name;
    }
  }
}

TEST_F(UploadTest, EveryDamageOfAPackIsFound) {
  for (const ObjectCipher& cipher : {ObjectCipher(), CipherOf('k')}) {
    Bucket bucket;
    const Process process(bucket, cipher);
    const BackupId id = BackUp(process.repository, {{"a", "1234"}, {"b", "5678"}}).value().id;
    ASSERT_TRUE(BackUp(process.repository, {{"a", "abcd"}, {"b", "efgh"}}));
    const std::string name = PackId{id.upload, 0}.Name();
    const std::string pack = bucket.objects.at(name).bytes;
    const std::vector<std::string> names = bucket.Names(kPackFolder);
    std::vector<std::string> damaged{
        bucket.objects.at(names[names[0] == name ? 1 : 0]).bytes,
        pack.substr(pack.size() / 2) + pack.substr(0, pack.size() / 2)};
    for (std::size_t at = 0; at < pack.size(); ++at) {
      damaged.push_back(pack.substr(0, at));
      ++damaged.emplace_back(pack)[at];
    }
    for (const std::string& bytes : damaged) {
      bucket.objects[name].bytes = bytes;
      EXPECT_THAT(MessageOf(ReadBack(process.repository, id)), HasSubstr("corruption: " + name));
    }
    bucket.objects.erase(name);
    EXPECT_THAT(MessageOf(ReadBack(process.repository, id)), HasSubstr("is missing"));
  }
}

TEST_F(UploadTest, TheFilesOfADamagedBaseAreStoredAgain) {
  const std::vector<std::function<void(const BackupId&)>> damages{
      [&](const BackupId& id) { bucket_.objects.erase(PackId{id.upload, 0}.Name()); },
      [&](const BackupId& id) { bucket_.objects[PackId{id.upload, 0}.Name()].bytes.pop_back(); },
      [&](const BackupId& id) { bucket_.objects[id.Name()].bytes.pop_back(); }};
  BackupId newest = Commit(old_);
  for (const auto& damage : damages) {
    damage(newest);
    EXPECT_EQ(CodeOf(Upload::Begin(repository_, {1}).value()->base_status()), Errc::kCorruption);
    newest = Commit(old_);
    EXPECT_TRUE(Restores(newest, old_));
  }
}

TEST_F(UploadTest, AFullStoreFailsTheBackupWithItsError) {
  const BackupId first = Commit(old_);
  for (const std::string_view folder : {kPackFolder, kIndexFolder}) {
    store_.before = [folder](Request request, const std::string& name) {
      const bool refused = request == Request::kPut && name.starts_with(folder);
      return refused ? Status(Errc::kNoSpace) : Status();
    };
    EXPECT_EQ(CodeOf(BackUp(repository_, new_)), Errc::kNoSpace);
    EXPECT_EQ(repository_.Choose({}).value().id, first);
  }
}

// The failed pack also held the pieces of an earlier call, which has returned success.
TEST_F(UploadTest, NothingCommitsAfterASharedPackHasFailed) {
  const Files small{{"1.sst", "small"}};
  const Files large{{"2.sst", Pattern(kPackBytes - 1, 1)}};
  const auto upload = Upload::Begin(repository_, {}).value();
  const IndexShard shard = upload->CopyShard({}, SourceOf(small)).value();
  store_.before = [](Request, const std::string&) { return Status(Errc::kUnavailable); };
  EXPECT_EQ(CodeOf(upload->CopyShard({1}, SourceOf(large))), Errc::kUnavailable);
  store_.before = {};
  EXPECT_EQ(CodeOf(upload->Commit({}, {shard})), Errc::kUnavailable);
  EXPECT_THAT(Indexes(), IsEmpty());
}

TEST_F(UploadTest, AStoreThatDropsOrChangesAWriteFailsTheBackup) {
  using Lie = std::function<void(const std::string& name)>;
  const Lie drop = [&](const std::string& name) { bucket_.objects.erase(name); };
  const Lie cut = [&](const std::string& name) { bucket_.objects[name].bytes.pop_back(); };
  const Lie flip = [&](const std::string& name) { ++bucket_.objects[name].bytes[20]; };
  const std::vector<std::pair<std::string_view, Lie>> cases{
      {kPackFolder, drop}, {kPackFolder, cut}, {kIndexFolder, drop}, {kIndexFolder, flip}};
  for (const auto& lie : cases) {
    store_.after = [&lie](Request request, const std::string& name) {
      if (request == Request::kPut && name.starts_with(lie.first)) lie.second(name);
      return Status();
    };
    EXPECT_THAT(MessageOf(BackUp(repository_, old_)), HasSubstr("has not kept what was written"));
    EXPECT_TRUE(lie.first == kIndexFolder || Indexes().empty());
  }
}

TEST_F(UploadTest, AStoreThatHidesTheIndexFromListingsFailsTheBackup) {
  decltype(bucket_.objects)::node_type hidden;
  store_.before = [&](Request request, const std::string& name) {
    if (request == Request::kListPage && name.starts_with(kIndexFolder))
      hidden = bucket_.objects.extract(name);
    return Status();
  };
  store_.after = [&](Request, const std::string&) {
    bucket_.objects.insert(std::exchange(hidden, {}));
    return Status();
  };
  EXPECT_THAT(MessageOf(BackUp(repository_, old_)), HasSubstr("is not listed"));
}

TEST_F(UploadTest, ADamagedOrShortFileFromTheSourceIsRefusedAndNotRemembered) {
  const Files files{{"1.sst", "table"}, {"CURRENT", "current"}};
  const auto upload = Upload::Begin(repository_, {}).value();
  for (const Files& sent : {Files{{"1.sst", "tabl3"}}, Files{{"1.sst", "tab"}},
                            Files{{"1.sst", "table"}, {"CURRENT", "cur"}}}) {
    BackupSource source = SourceOf(sent);
    source.files = SourceOf(files).files;
    EXPECT_EQ(CodeOf(upload->CopyShard({}, source)), Errc::kCorruption);
  }
  const IndexShard shard = upload->CopyShard({}, SourceOf(files, 2)).value();
  EXPECT_TRUE(Restores(upload->Commit({1, 2, true}, {shard}).value().id, files));
}

TEST_F(UploadTest, AFileNameThatARestoreWouldRefuseFailsTheBackup) {
  EXPECT_FALSE(BackUp(repository_, {{"../1.sst", "table"}}));
  EXPECT_THAT(Indexes(), IsEmpty());
}

TEST_F(UploadTest, ClocksThatDifferStopBackupsAndPrunes) {
  for (const std::int64_t minutes : {-16, 16, -15, 15}) {
    process_.skew_ms = [minutes] { return minutes * 60'000; };
    const Errc expected = std::abs(minutes) > 15 ? Errc::kImpossible : Errc::kOk;
    EXPECT_EQ(CodeOf(BackUp(repository_, old_)), expected);
    EXPECT_EQ(CodeOf(Prune(repository_, {})), expected);
  }
  EXPECT_THAT(Indexes(), SizeIs(2));
}

TEST_F(UploadTest, ABackupFailsAfterTwelveHoursOrIfTheClockGoesBack) {
  store_.after = Once(Request::kPut, kPackFolder, [&] { Wait(12 * kHourMs + 1); });
  EXPECT_EQ(CodeOf(BackUp(repository_, old_)), Errc::kDeadlineExceeded);
  store_.after = Once(Request::kPut, kPackFolder, [&] { bucket_.now_ms -= kHourMs; });
  EXPECT_EQ(CodeOf(BackUp(repository_, old_)), Errc::kDeadlineExceeded);
  EXPECT_THAT(Indexes(), IsEmpty());
  store_.after = Once(Request::kPut, kPackFolder, [&] { Wait(12 * kHourMs); });
  EXPECT_TRUE(Restores(Commit(old_), old_));
}

}  // namespace
}  // namespace decree::bulk::test

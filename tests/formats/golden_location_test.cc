// The objects of a backup location, as release 0.7.0 wrote them and as they are now.
#include <gtest/gtest.h>

#include "tests/backup/memory_location.h"
#include "tests/formats/golden_file.h"

namespace decree::formats {
namespace {

constexpr char kWithGenerations[] = DECREE_TESTDATA "/formats/v8";

class GoldenLocationTest : public testing::Test {
 protected:
  using Bucket = bulk::test::Bucket;
  using Files = bulk::test::Files;

  // Returns the newest backup, after both were read.
  bulk::BackupIndex Load(const GoldenFile::Lines& recorded, const bulk::Repository& repository) {
    bucket_.objects.clear();
    for (const auto& [name, bytes] : recorded) bucket_.objects[name] = {bytes, bucket_.now_ms};
    const auto backups = repository.ListBackups().value().backups;
    EXPECT_EQ(backups.size(), 2) << kAdvice;
    EXPECT_EQ(bulk::test::ReadBack(repository, backups.at(1).id).value(), first_) << kAdvice;
    EXPECT_EQ(bulk::test::ReadBack(repository, backups.at(0).id).value(), second_) << kAdvice;
    EXPECT_EQ(bulk::Upload::Begin(repository, options_).value()->base(), backups[0].id);
    return repository.Choose({}).value();
  }

  const Files first_{{"000007.sst", "first table"}, {"CURRENT", "MANIFEST-000005\n"}, {"LOCK", ""}};
  const Files second_{{"000007.sst", "first table"}, {"000009.sst", "second table"}};
  const std::map<std::string, bulk::ObjectCipher> ciphers_{
      {"location.txt", {}},
      {"location_encrypted.txt", bulk::ObjectCipher("0123456789abcdefghijklmnopqrstuv")}};
  bulk::UploadOptions options_{.cluster = 0xabc};
  Bucket bucket_;
};

TEST_F(GoldenLocationTest, OneOfRelease070OpensContinuesAndIsPruned) {
  for (const auto& [file, cipher] : ciphers_) {
    const bulk::test::Process process(bucket_, cipher, 2);
    const bulk::Repository& repository = process.repository;
    const bulk::BackupIndex old = Load(GoldenFile(file, kSeventhRelease).All({}), repository);
    EXPECT_EQ(old.store, (StoreMetadata{0xabc, 0, ""}));
    EXPECT_EQ(EncodeIndex(old, cipher), bucket_.objects.at(old.id.Name()).bytes) << kAdvice;
    const bulk::BackupId next = bulk::test::BackUp(repository, second_, options_).value().id;
    EXPECT_EQ(process.store->puts, 1);
    EXPECT_EQ(repository.Choose({}).value().id, next);
    bucket_.now_ms += 2 * bulk::test::kDayMs;
    EXPECT_EQ(bulk::Prune(repository, {}).value().deleted_backups, 2);
    EXPECT_EQ(bulk::test::ReadBack(repository, next).value(), second_);
    bucket_.now_ms = bulk::test::kFirstMidnightMs;
  }
}

// The second backup reuses a table, and its clock is behind, which gives its name another form.
TEST_F(GoldenLocationTest, ObjectsAreWrittenAndReadAsRecorded) {
  options_.store = {0xdef, 3, "settings"};
  for (const auto& [file, cipher] : ciphers_) {
    Bucket written;
    const bulk::test::Process writer(written, cipher, 1, 16);
    ASSERT_TRUE(bulk::CreateLocation(writer.repository));
    ASSERT_TRUE(bulk::test::BackUp(writer.repository, first_, options_, 5000));
    ASSERT_TRUE(bulk::test::BackUp(writer.repository, second_, options_, 9));
    ASSERT_TRUE(bulk::Heartbeat(writer.repository, {0xabc}, std::chrono::seconds(20)));
    GoldenFile::Lines lines;
    for (const auto& [name, object] : written.objects) lines.emplace_back(name, object.bytes);
    const GoldenFile::Lines recorded = GoldenFile(file, kWithGenerations).All(lines);
    EXPECT_EQ(recorded, lines) << kAdvice;
    EXPECT_EQ(Load(recorded, bulk::test::Process(bucket_, cipher, 2).repository).store,
              options_.store);
  }
}

TEST_F(GoldenLocationTest, EachFieldOfAnIndexKeepsItsPlace) {
  const bulk::IndexFile table{"000007.sst", 11, 12, {{{{13, 14}, 15}, 16, 17, 18}}};
  GoldenFile("location_index.txt", kSeventhRelease)
      .Says("index", bulk::BackupIndex{{2, 3, 4, {5, 6}}, 7, true, {{8, 9, 10, {table}}}, 19});
}

}  // namespace
}  // namespace decree::formats

// The objects of a backup location, which format level 7 adds.
#include <gtest/gtest.h>

#include "tests/backup/memory_location.h"
#include "tests/formats/golden_file.h"

namespace decree::formats {
namespace {

// The second backup reuses a table, and its clock is behind, which gives its name another form.
void ExpectGoldenLocation(const std::string& file, const bulk::ObjectCipher& cipher) {
  using bulk::test::Bucket;
  using bulk::test::Files;
  const Files first{{"000007.sst", "first table"}, {"CURRENT", "MANIFEST-000005\n"}, {"LOCK", ""}};
  const Files second{{"000007.sst", "first table"}, {"000009.sst", "second table"}};
  Bucket written;
  const bulk::test::Process writer(written, cipher);
  const bulk::BackupIndex older =
      bulk::test::BackUp(writer.repository, first, {.cluster = 0xabc}, 5000).value();
  const bulk::BackupIndex newer =
      bulk::test::BackUp(writer.repository, second, {.cluster = 0xabc}, 9).value();
  GoldenFile::Lines lines;
  for (const auto& [name, object] : written.objects) lines.emplace_back(name, object.bytes);
  const GoldenFile::Lines recorded = GoldenFile(file, kSeventhRelease).All(lines);
  EXPECT_EQ(recorded, lines) << kAdvice;

  Bucket bucket;
  for (const auto& [name, bytes] : recorded) bucket.objects[name] = {bytes, bucket.now_ms};
  const bulk::test::Process reader(bucket, cipher, 2);
  EXPECT_EQ(Encode(reader.repository.Choose({}).value()), Encode(newer)) << kAdvice;
  EXPECT_EQ(bulk::test::ReadBack(reader.repository, older.id).value(), first) << kAdvice;
  EXPECT_EQ(bulk::test::ReadBack(reader.repository, newer.id).value(), second) << kAdvice;
  EXPECT_EQ(bulk::Upload::Begin(reader.repository, {.cluster = 0xabc}).value()->base(), newer.id);
}

TEST(GoldenLocationTest, PlainBackupsAreRead) { ExpectGoldenLocation("location.txt", {}); }

TEST(GoldenLocationTest, EncryptedBackupsAreRead) {
  ExpectGoldenLocation("location_encrypted.txt",
                       bulk::ObjectCipher("0123456789abcdefghijklmnopqrstuv"));
}

TEST(GoldenLocationTest, EachFieldOfAnIndexKeepsItsPlace) {
  const bulk::IndexFile table{"000007.sst", 11, 12, {{{{13, 14}, 15}, 16, 17, 18}}};
  GoldenFile("location_index.txt", kSeventhRelease)
      .Says("index", bulk::BackupIndex{{2, 3, 4, {5, 6}}, 7, true, {{8, 9, 10, {table}}}, 19});
}

}  // namespace
}  // namespace decree::formats

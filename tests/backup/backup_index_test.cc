#include "client/backup/location/backup_index.h"

#include "kv/base/codec.h"
#include "tests/backup/location_fixture.h"

namespace decree::bulk::test {
namespace {

using testing::HasSubstr;

BackupIndex ExampleIndex(const ObjectCipher& cipher = {}) {
  const auto tag = static_cast<std::uint32_t>(cipher.overhead());
  const auto whole = static_cast<std::uint32_t>(kPackBytes);
  const IndexFile large{"7.sst",
                        kPackBytes + 3,
                        11,
                        {{{{1, 2}, 0}, 0, whole + tag, 12}, {{{1, 2}, 1}, 9, 3 + tag, 13}}};
  return {{5000, 5000, 77, {1, 2}, 6, 88},
          4000,
          true,
          {{0, 1, 3, {large, {"LOCK", 0, 14, {}}}}},
          3000,
          {88, 6, "settings"},
          2000};
}

// Gives the object the checksum of its changed content.
std::string Resealed(std::string object) {
  object.resize(object.size() - kHex64Digits);
  return object + ToHex64(Hash64(object));
}

TEST(ObjectNameTest, NamesRoundTrip) {
  for (const BackupId& id :
       {BackupId{}, BackupId{5, 4, 3, {2, 1}, 1, 0}, BackupId{0, 0, 0, {}, kMaxGeneration, 7},
        BackupId{1'800'000'000'000, 1'800'000'000'000, 1, {2, 3}},
        BackupId{999'999'999'999'998, 0, UINT64_MAX, {UINT64_MAX, UINT64_MAX}}}) {
    EXPECT_EQ(BackupId::FromName(id.Name()), id) << id.Name();
  }
  for (const PackId& id : {PackId{}, PackId{{UINT64_MAX, 10}, UINT32_MAX}}) {
    EXPECT_EQ(PackId::FromName(id.Name()), id) << id.Name();
  }
}

TEST(ObjectNameTest, TheNewestIndexSortsFirst) {
  std::string older = BackupId{}.Name();
  for (std::uint64_t ms = 9; ms < 999'999'999'999'999; ms = 10 * ms + 1) {
    const std::string newer = BackupId{ms, ms / 2, ms, {ms, ms}}.Name();
    EXPECT_LT(newer, older);
    older = newer;
  }
}

TEST(ObjectNameTest, GenerationsSortBeforeTimes) {
  std::string older = BackupId{999'999'999'999'998, 0, 0, {}}.Name();
  for (const std::uint64_t generation : {std::uint64_t{1}, std::uint64_t{16}, kMaxGeneration}) {
    const std::string newer = BackupId{100 / generation, 0, 1, {}, generation, generation}.Name();
    EXPECT_LT(newer, older);
    older = newer;
  }
  EXPECT_FALSE(BackupId::FromName(BackupId{0, 0, 0, {}, kMaxGeneration + 1}.Name()));
}

TEST(ObjectNameTest, OtherSpellingsAreForeign) {
  const std::string index = BackupId{5000, 5000, 0xab, {1, 2}}.Name();
  const std::string pack = PackId{{1, 2}, 3}.Name();
  for (const std::string& name :
       {std::string(), std::string("index/"), index + ".tmp", index + "-", index + "-5000",
        index + "-5001", index + "-01", index.substr(1), index.substr(0, index.size() - 1), pack}) {
    EXPECT_FALSE(BackupId::FromName(name)) << name;
  }
  const std::string stem = pack.substr(0, pack.size() - 1);
  for (const std::string& name : {stem, stem + "03", stem + "-3", stem + "4294967296", index}) {
    EXPECT_FALSE(PackId::FromName(name)) << name;
  }
}

TEST(BackupIndexTest, EveryFlippedBitAndEveryTruncationIsDamage) {
  for (const ObjectCipher& cipher : {ObjectCipher(), CipherOf('k')}) {
    const BackupIndex index = ExampleIndex(cipher);
    const std::string object = EncodeIndex(index, cipher);
    EXPECT_EQ(Encode(DecodeIndex(index.id, object, cipher).value()), Encode(index));
    EXPECT_EQ(CodeOf(DecodeIndex(index.id, object + '0', cipher)), Errc::kCorruption);
    for (std::size_t at = 0; at < object.size(); ++at) {
      EXPECT_EQ(CodeOf(DecodeIndex(index.id, object.substr(0, at), cipher)), Errc::kCorruption);
      for (int bit = 0; bit < 8; ++bit) {
        std::string flipped = object;
        flipped[at] = static_cast<char>(flipped[at] ^ (1 << bit));
        EXPECT_EQ(CodeOf(DecodeIndex(index.id, flipped, cipher)), Errc::kCorruption) << at;
      }
    }
  }
}

TEST(BackupIndexTest, AnEncryptedIndexCannotBeChangedEvenWithItsChecksum) {
  const ObjectCipher cipher = CipherOf('k');
  const BackupIndex index = ExampleIndex(cipher);
  const std::string object = EncodeIndex(index, cipher);
  for (std::size_t at = 0; at < object.size() - kHex64Digits; ++at) {
    std::string changed = object;
    ++changed[at];
    EXPECT_FALSE(DecodeIndex(index.id, Resealed(changed), cipher)) << at;
  }
}

TEST(BackupIndexTest, ARenamedIndexIsRefused) {
  for (const ObjectCipher& cipher : {ObjectCipher(), CipherOf('k')}) {
    const std::string object = EncodeIndex(ExampleIndex(cipher), cipher);
    EXPECT_THAT(MessageOf(DecodeIndex({6000, 6000, 77, {1, 2}}, object, cipher)),
                HasSubstr(cipher.encrypts() ? "changed or renamed" : "of another backup"));
  }
}

TEST(BackupIndexTest, ANewerFormatIsNoDamage) {
  std::string object = EncodeIndex(ExampleIndex(), {});
  object[8] = 3;
  const auto read = DecodeIndex(ExampleIndex().id, Resealed(object), {});
  EXPECT_EQ(CodeOf(read), Errc::kImpossible);
  EXPECT_THAT(MessageOf(read), HasSubstr("a newer Decree"));
}

TEST(BackupIndexTest, ImpossibleContentIsRefused) {
  using Change = std::function<void(BackupIndex&, IndexFile&)>;
  std::vector<Change> changes{
      [](BackupIndex& index, IndexFile&) { index.shards.clear(); },
      [](BackupIndex& index, IndexFile&) { index.shards[0].id = 4096; },
      [](BackupIndex& index, IndexFile&) { index.shards[0].depth = 13; },
      [](BackupIndex& index, IndexFile&) { index.shards.resize(4097); },
      [](BackupIndex&, IndexFile& file) { ++file.bytes; },
      [](BackupIndex&, IndexFile& file) { file.extents.pop_back(); },
      [](BackupIndex&, IndexFile& file) { file.extents.emplace_back(); },
      [](BackupIndex&, IndexFile& file) { file.extents[0].length = UINT32_MAX; }};
  for (const char* name : {"", "..", "../x", "a/b", "a b", "a\n", "LOCK"}) {
    changes.emplace_back([name](BackupIndex&, IndexFile& file) { file.name = name; });
  }
  for (const Change& change : changes) {
    BackupIndex index = ExampleIndex();
    change(index, index.shards[0].files[0]);
    EXPECT_THAT(MessageOf(DecodeIndex(index.id, EncodeIndex(index, {}), {})),
                HasSubstr("is malformed"))
        << &change - changes.data();
  }
}

// Each of its files takes 4 bytes, and 72 once decoded.
TEST(BackupIndexTest, TheMemoryOfDecodingIsBounded) {
  constexpr std::uint64_t kFiles = 2'000'000;
  const BackupId id = ExampleIndex().id;
  std::string object = EncodeIndex(ExampleIndex(), {}).substr(0, 17) + Encode(id);
  object += std::string("\0\0\1\0\0\0", 6) + Encode(kFiles);  // one shard
  object.append(4 * kFiles + 1 + kHex64Digits, '\0');
  EXPECT_THAT(MessageOf(DecodeIndex(id, Resealed(object), {})), HasSubstr("too many entries"));
}

}  // namespace
}  // namespace decree::bulk::test

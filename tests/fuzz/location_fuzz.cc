// What a bucket may hold: the names of objects, and indexes.
#include "client/backup/location/backup_index.h"
#include "kv/base/frame.h"
#include "kv/base/hex.h"
#include "tests/fuzz/fuzz_target.h"

namespace decree::fuzz {
namespace {

using bulk::BackupId;
using bulk::BackupIndex;
using bulk::ObjectCipher;
using bulk::PackId;

enum LocationInput : std::uint8_t { kObjectName, kWholeIndex, kPlainBody, kEncryptedBody, kInputs };

constexpr BackupId kFuzzedBackup{1'800'000'000'000, 1'700'000'000'000, 7, {8, 9}, 3, 4};

// A name has one spelling, or pruning would delete another object than the one it has listed.
bool ReadName(std::string_view name) {
  const std::optional<BackupId> backup = BackupId::FromName(name);
  const std::optional<PackId> pack = PackId::FromName(name);
  DECREE_CHECK(!backup || (backup->Name() == name && backup->time_ms <= backup->order_ms));
  DECREE_CHECK(!pack || pack->Name() == name);
  return backup || pack;
}

// A fetch relies on all this.
bool ReadIndex(std::string_view object, const ObjectCipher& cipher) {
  const Result<BackupIndex> index = DecodeIndex(kFuzzedBackup, object, cipher);
  if (!index) return false;
  DECREE_CHECK(index->id == kFuzzedBackup && !index->shards.empty());
  for (const bulk::IndexShard& shard : index->shards) {
    for (const bulk::IndexFile& file : shard.files) {
      DECREE_CHECK(!file.name.empty() && file.name.front() != '.');
      DECREE_CHECK(file.name.find_first_of(std::string_view("/\n \0", 4)) == std::string::npos);
      std::uint64_t offset = 0;
      for (const bulk::Extent& extent : file.extents) {
        DECREE_CHECK(offset % bulk::kPackBytes == 0 && extent.length > cipher.overhead());
        DECREE_CHECK(extent.length - cipher.overhead() <= bulk::kPackBytes);
        offset += extent.length - cipher.overhead();
      }
      DECREE_CHECK(offset == file.bytes);
    }
  }
  const Result<BackupIndex> again = DecodeIndex(index->id, EncodeIndex(*index, cipher), cipher);
  DECREE_CHECK(again && Encode(*again) == Encode(*index));
  return true;
}

// A body gets the right header and checksum, so that mutations reach its parser.
bool ReadLocationInput(std::string_view input) {
  Pieces pieces(input);
  const int kind = pieces.Byte() % kInputs;
  if (kind == kObjectName) return ReadName(pieces.Rest());
  if (kind == kWholeIndex) return ReadIndex(pieces.Rest(), {});
  const ObjectCipher cipher =
      kind == kEncryptedBody ? ObjectCipher(std::string(32, 'k')) : ObjectCipher();
  std::string object = "DCRINDEX\2" + cipher.KeyId();
  cipher.Append(kFuzzedBackup.Name(), pieces.Rest(), object);
  return ReadIndex(object + ToHex64(Hash64(object)), cipher);
}

BackupIndex SeedIndex(std::uint32_t tag) {
  const auto whole = static_cast<std::uint32_t>(bulk::kPackBytes);
  const bulk::IndexFile large{
      "7.sst", whole + 3, 1, {{{{8, 9}, 0}, 0, whole + tag, 2}, {{{8, 9}, 1}, 5, 3 + tag, 3}}};
  return {kFuzzedBackup, 4, true, {{0, 1, 3, {large, {"LOCK", 0, 5, {}}}}, {1, 1, 2, {}}}, 6};
}

std::string SeedBody(std::uint32_t tag) {
  return Encode(SeedIndex(tag)) + Encode(kFuzzedBackup.store) + Encode(kFuzzedBackup.generation) +
         Encode(std::string("settings")) + Encode(std::uint64_t{5});
}

std::vector<std::string> LocationSeeds() {
  return {Number(kObjectName, 1) + kFuzzedBackup.Name(),
          Number(kObjectName, 1) + BackupId{5, 5, 0xabc, {1, 2}}.Name(),
          Number(kObjectName, 1) + PackId{{0xdef, 2}, 345}.Name(),
          Number(kWholeIndex, 1) + EncodeIndex(SeedIndex(0), {}),
          Number(kPlainBody, 1) + SeedBody(0),
          Number(kEncryptedBody, 1) + SeedBody(16)};
}

const Registration location_target{
    {"location", [](std::string_view input) { ReadLocationInput(input); }, LocationSeeds,
     [](std::string_view seed) { DECREE_CHECK(ReadLocationInput(seed)); }}};

}  // namespace
}  // namespace decree::fuzz

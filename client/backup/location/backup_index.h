// The objects of a backup location: their names, and the content of an index. The format is in
// docs/internals/storage-formats.md.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "decree/backup.h"
#include "decree/result.h"
#include "kv/base/fields.h"

namespace decree::bulk {

inline constexpr std::string_view kIndexFolder = "index/";
inline constexpr std::string_view kPackFolder = "packs/";
inline constexpr std::string_view kOwnerFolder = "owners/";
inline constexpr std::string_view kDamageSuffix = ".damaged";
inline constexpr std::size_t kPackBytes = std::size_t{8} << 20;  // without encryption's tags
inline constexpr std::size_t kMaxIndexBytes = std::size_t{64} << 20;
inline constexpr std::uint64_t kMaxGeneration = INT64_MAX;

// Names the objects of one attempt at a backup, so that no name is used twice.
struct UploadId {
  std::uint64_t high = 0;
  std::uint64_t low = 0;

  auto operator<=>(const UploadId&) const = default;
  DECREE_FIELDS(high, low)
};

struct PackId {
  UploadId upload;
  std::uint32_t number = 0;

  std::string Name() const;
  std::string DamageMarkName() const { return Name().append(kDamageSuffix); }
  static std::optional<PackId> FromName(std::string_view name);
  auto operator<=>(const PackId&) const = default;
  DECREE_FIELDS(upload, number)
};

struct BackupId {
  // Sorts the backups of a generation. It is `time_ms`, unless an earlier backup has a later time:
  // the newest must sort first also after a clock was wrong.
  std::uint64_t order_ms = 0;
  std::uint64_t time_ms = 0;  // the backup holds no write that began after it
  std::uint64_t cluster = 0;
  UploadId upload;
  // These two are encoded as BackupIndex::store.
  std::uint64_t generation = 0;  // sorts before `order_ms`; 0 only in a backup of release 0.7.0
  std::uint64_t store = cluster;

  std::string Name() const;  // of its index
  static std::optional<BackupId> FromName(std::string_view name);
  bool operator==(const BackupId&) const = default;
  DECREE_FIELDS(order_ms, time_ms, cluster, upload)
};

// A piece of a file, as a range of a pack.
struct Extent {
  PackId pack;
  std::uint32_t offset = 0;
  std::uint32_t length = 0;    // in the pack, so with the tag if it is encrypted
  std::uint64_t checksum = 0;  // XXH3-64 of the file's bytes
  DECREE_FIELDS(pack, offset, length, checksum)
};

struct IndexFile {
  std::string name;
  std::uint64_t bytes = 0;
  std::uint64_t checksum = 0;   // XXH3-64
  std::vector<Extent> extents;  // each but the last has kPackBytes of the file
  DECREE_FIELDS(name, bytes, checksum, extents)
};

struct IndexShard {
  std::uint32_t id = 0;
  std::uint32_t depth = 0;
  std::uint32_t node = 0;  // that served it
  std::vector<IndexFile> files;
  DECREE_FIELDS(id, depth, node, files)
};

struct BackupIndex {
  BackupId id;
  std::uint64_t begun_ms = 0;  // what was acknowledged before is in the backup
  bool one_instant = false;
  std::vector<IndexShard> shards;
  std::uint64_t upload_started_ms = 0;  // by the store's clock, before the base was chosen
  // Format 2 appends the rest. The store's ID and generation equal those in `id`.
  StoreMetadata store = {id.store, id.generation, {}};
  std::uint64_t reread_ms = upload_started_ms;  // the rereads that were due by then are done

  std::uint64_t Bytes() const;  // of all files
  template <class Visit>
  void ForEachExtent(Visit visit) const {
    for (const IndexShard& shard : shards) {
      for (const IndexFile& file : shard.files) {
        for (const Extent& extent : file.extents) visit(extent);
      }
    }
  }
  DECREE_FIELDS(id, begun_ms, one_instant, shards, upload_started_ms)
};

// The encryption of a location's objects, or none.
class ObjectCipher {
 public:
  ObjectCipher() = default;
  explicit ObjectCipher(std::string key);  // of crypto::kKeyBytes

  bool encrypts() const { return !key_.empty(); }
  std::size_t overhead() const;  // of each call to Append
  std::string KeyId() const;     // 8 bytes that tell keys apart; zeros without a key

  // Appends `bytes` to the content of the object `name`.
  void Append(const std::string& name, std::string_view bytes, std::string& object) const;
  // Undoes that in place, for the range that was appended at `offset`. False: it was changed.
  [[nodiscard]] bool Decrypt(const std::string& name, std::uint64_t offset,
                             std::string& range) const;

 private:
  std::string key_;
};

// Release 0.7.0 ignores later generations, so it would restore outdated data, and make backups that
// are never the newest. It takes this object for its newest index, and refuses the format.
inline constexpr std::string_view kFormatMarkName =
    "index/746597699200999-0000000000000000-00000000000000000000000000000000";
std::string FormatMark();

// An index of generation 0 gets format 1, which release 0.7.0 wrote.
std::string EncodeIndex(const BackupIndex& index, const ObjectCipher& cipher);
// kCorruption: the object is damaged, or is not the index of that backup. kUnauthorized: it needs
// another key, or none. kImpossible: a newer release wrote it.
Result<BackupIndex> DecodeIndex(const BackupId& id, std::string_view object,
                                const ObjectCipher& cipher);

}  // namespace decree::bulk

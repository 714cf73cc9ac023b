// The backups at a location: listing them, and reading their indexes and packs. Blocks.
//
// Writers take no lock. Three rules keep backups (upload.h) and pruning (prune.h) apart:
//   1. A backup builds only on the index that was newest at its start, and commits within
//      kMaxBackupDuration.
//   2. An expired index goes only once a newer, intact one has been stored for kPruneDelay.
//   3. A pack goes only if no index, note or reservation names it (unfinished.h). It must also have
//      been kPruneDelay old when the listing began, unless this prune has deleted its note.
// So the base of a running backup stays, and so do its new packs. All ages are by the store's
// clock, which may jump ahead, but must not go back by hours while a backup or a prune runs.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/backup/location/backup_index.h"
#include "client/backup/objects/location.h"
#include "client/backup/objects/object_store.h"
#include "client/bulk/cluster_time.h"

namespace decree::bulk {

inline constexpr std::chrono::milliseconds kMaxBackupDuration = std::chrono::hours(12);
inline constexpr std::chrono::milliseconds kPruneDelay = std::chrono::hours(24);
inline constexpr std::chrono::milliseconds kMaxClockSkew = std::chrono::minutes(15);

// From one time since 1970 to another. Negative if `to_ms` is the earlier one.
inline std::chrono::milliseconds Elapsed(std::uint64_t from_ms, std::uint64_t to_ms) {
  return std::chrono::milliseconds(static_cast<std::int64_t>(to_ms - from_ms));
}

struct ListedBackup {
  BackupId id;
  std::uint64_t index_bytes = 0;
  std::uint64_t stored_ms = 0;
};

// Whether the index was stored after its deadline, because its writer was suspended just before.
// A prune may still be removing its packs, so nothing may depend on it, even if it looks intact.
inline bool IsLate(const BackupIndex& index, const ListedBackup& listed) {
  return Elapsed(index.upload_started_ms, listed.stored_ms) > kMaxBackupDuration + kMaxClockSkew;
}

// Whether an error of reading an object concerns only that object, and not the location.
inline bool IsLossOfObject(const Error& error) {
  return error == Errc::kCorruption || error == Errc::kNotFound;
}

struct BackupListing {
  // The lowest BackupId::order_ms that sorts before all backups of the newest generation.
  std::uint64_t NextOrderMs(std::uint64_t generation) const {
    const bool follows = !backups.empty() && backups.front().id.generation == generation;
    return follows ? backups.front().id.order_ms + 1 : 0;
  }

  std::vector<ListedBackup> backups;  // the newest first
  std::vector<std::string> foreign;   // other objects among the indexes
};

struct ListedPack {
  std::uint64_t bytes = 0;
  std::uint64_t stored_ms = 0;
  bool damaged = false;  // a reread has marked it
};
using PackListing = std::map<PackId, ListedPack>;

// "is missing", "is truncated" or "is damaged", or null if the listing shows no fault.
const char* FaultOf(const Extent& extent, const PackListing& packs);
// kCorruption names the first pack of the backup that has a fault.
Status CheckPacks(const BackupIndex& index, const PackListing& packs);

UploadId RandomUploadId();
std::chrono::milliseconds SteadyNow();

struct RepositoryOptions {
  std::string name;  // for messages
  ObjectCipher cipher;
  std::function<std::uint64_t()> now_ms = WallMsNow;  // this machine's clock
  std::function<UploadId()> new_upload_id = RandomUploadId;
  std::uint32_t threads = 4;  // for requests that can run at once
  std::function<std::chrono::milliseconds()> steady_now = SteadyNow;
  std::size_t shared_pack_bytes = kPackBytes;  // when a pack of small pieces is full
};

// Thread-safe.
class Repository {
 public:
  // Reads the key file and the credentials.
  static Result<Repository> Open(const objects::Location& location, objects::Access access);
  Repository(std::shared_ptr<objects::ObjectStore> store, RepositoryOptions options);

  objects::ObjectStore& store() const { return *store_; }
  const RepositoryOptions& options() const { return options_; }
  const std::string& name() const { return options_.name; }

  // The store's time. kImpossible: ours differs by more than kMaxClockSkew, so one is wrong.
  Result<std::uint64_t> CheckClocks() const;
  // kCorruption: there are objects, but none is an index. That must not pass for an empty location.
  Result<BackupListing> ListBackups() const;
  Result<PackListing> ListPacks() const;  // leaves out foreign objects

  // kUnauthorized: the backups have another key. All backups of a location must have one.
  Status CheckKey(const BackupListing& listing) const;
  // The errors are those of DecodeIndex and of the store.
  Result<BackupIndex> ReadIndex(const ListedBackup& backup) const;
  // The index of the newest backup, or of the newest whose time is not after `at_ms`. kNotFound:
  // there is none. A damaged one is an error, and is not replaced by an older one. Where
  // generations overlap, the later one wins, except over a backup of exactly that time.
  Result<BackupIndex> Choose(std::optional<std::uint64_t> at_ms) const;
  // The file's bytes. kCorruption: the pack is missing, truncated or damaged.
  Result<std::string> ReadExtent(const Extent& extent) const;
  // Turns the extent's range of its pack into the file's bytes. False: it is damaged.
  [[nodiscard]] bool Unseal(const Extent& extent, std::string& range) const;

  Status DeleteAll(const std::vector<std::string>& names) const;  // in any order

 private:
  std::shared_ptr<objects::ObjectStore> store_;
  RepositoryOptions options_;
};

}  // namespace decree::bulk

// Backup: reading one that is finished.
#include <algorithm>
#include <filesystem>

#include "client/backup/directory/backup_files.h"
#include "client/backup/directory/backup_manifest.h"
#include "decree/backup.h"
#include "kv/api/backup.h"
#include "kv/engine/row_cut.h"
#include "kv/fs/posix_file.h"

namespace decree {
namespace {

Error In(const std::string& place, const Error& error) {
  return Error(error.code(), place + ": " + error.detail());
}

Error NoShard(std::uint32_t shard) {
  return Error(Errc::kNotFound, "the backup has no shard " + std::to_string(shard));
}

// Whether RocksDB reads a file of this name although nothing refers to it.
bool IsReadImplicitly(std::string_view name) {
  const std::size_t digits = name.find_first_not_of("0123456789");
  return name == "IDENTITY" || (digits > 0 && name.ends_with(".log") && digits + 4 == name.size());
}

// Other files, such as those of a file manager, are never opened.
Status CheckUnlisted(const std::string& place, const std::string& name) {
  constexpr std::uint64_t kMaxIdentityBytes = 4096;
  const std::string path = place + "/" + name;
  // These two change the records by being there, as after one backup was copied over another.
  if (name != store::kUndoFile && name != kRangeFile) {
    if (!IsReadImplicitly(name)) return {};
    if (Status regular = backup::RejectSpecial(path); !regular) return regular;
    std::error_code unreadable;
    const std::uint64_t harmless_bytes = name == "IDENTITY" ? kMaxIdentityBytes : 0;
    if (std::filesystem::file_size(path, unreadable) <= harmless_bytes) return {};
  }
  return Error(Errc::kCorruption, path + " is not in the manifest");
}

// Checks the type and size of every file that reading the shard opens, and opens none.
Status CheckShardDirectory(const std::string& place, const std::vector<BackupFile>& listed) {
  for (const BackupFile& file : listed) {
    if (Status sized = backup::CheckSize(place, file); !sized) return sized;
  }
  const auto names = store::SystemFiles()->List(place);
  if (!names) return names.error();
  for (const std::string& name : *names) {
    if (std::ranges::count(listed, name, &BackupFile::name) > 0) continue;
    if (Status harmless = CheckUnlisted(place, name); !harmless) return harmless;
  }
  return {};
}

Status CheckChecksums(const std::string& place, const std::vector<BackupFile>& listed) {
  if (Status sized = CheckShardDirectory(place, listed); !sized) return sized;
  const auto files = store::SystemFiles();
  for (const BackupFile& file : listed) {
    if (Status whole = backup::CheckContent(*files, place, file); !whole) return whole;
  }
  return {};
}

}  // namespace

ShardGaps BackupManifest::GapsById() const {
  ShardGaps by_id;
  for (const std::uint32_t shard : gaps.stale) by_id.stale.insert(shards.at(shard).range.id);
  for (const std::uint32_t shard : gaps.missing) by_id.missing.insert(shards.at(shard).range.id);
  return by_id;
}

Result<Backup> Backup::Open(const std::string& directory) {
  Result<Backup> backup = OpenPartial(directory);
  if (!backup || backup->manifest().gaps.empty()) return backup;
  return Error(Errc::kImpossible,
               directory + " is a partial backup, made while shards had no quorum");
}

Result<Backup> Backup::OpenPartial(const std::string& directory) {
  const auto files = store::SystemFiles();
  const Result<bool> finished = files->Exists(directory + backup::kManifest);
  if (!finished) return finished.error();
  if (!*finished) {
    const Result<bool> begun = files->Exists(directory + backup::kUnfinished);
    if (begun && *begun) {
      return Error(Errc::kImpossible,
                   directory + ": the backup is incomplete; run the backup again");
    }
    return Error(Errc::kNotFound, directory + ": no backup found");
  }
  if (Status regular = backup::RejectSpecial(directory + backup::kManifest); !regular) {
    return regular.error();
  }
  const Result<std::string> text = store::ReadWholeFile(*files, directory + backup::kManifest);
  if (!text) return text.error();
  Result<BackupManifest> manifest = backup::FromText(*text);
  if (!manifest) return In(directory, manifest.error());
  return Backup(directory, std::move(*manifest));
}

Status Backup::VerifyFiles(std::uint32_t shard) const {
  if (shard >= manifest_.shards.size()) return NoShard(shard);
  if (manifest_.gaps.missing.contains(shard)) return {};
  const std::string place = backup::ShardDirectory(directory_, shard);
  const std::vector<BackupFile>& listed = manifest_.shards[shard].files;
  if (Status whole = CheckChecksums(place, listed); !whole) return whole;
  return backup::CheckState(place, listed);
}

Status Backup::Verify(std::uint32_t shard) const {
  if (shard >= manifest_.shards.size()) return NoShard(shard);
  if (manifest_.gaps.missing.contains(shard)) return {};
  const BackupShard& wanted = manifest_.shards[shard];
  const std::string place = backup::ShardDirectory(directory_, shard);
  if (Status whole = CheckChecksums(place, wanted.files); !whole) return whole;
  const Result<backup::RowsSummary> rows = backup::Summarize(place, wanted.files);
  if (!rows) return rows.error();
  const bool same = rows->slot == wanted.slot && rows->lasting == wanted.lasting &&
                    rows->expiring == wanted.expiring && rows->Has(wanted.range);
  if (same) return rows->key_count;
  return Error(Errc::kCorruption, place + ": the records do not match the manifest");
}

Status Backup::ForEach(std::uint32_t shard,
                       const std::function<void(const BackupRecord&)>& visit) const {
  return ForEachFrom(shard, {}, [&visit](const BackupRecord& record) {
    visit(record);
    return true;
  });
}

Status Backup::ForEachFrom(std::uint32_t shard, std::string_view start,
                           const std::function<bool(const BackupRecord&)>& visit) const {
  if (shard >= manifest_.shards.size()) return NoShard(shard);
  if (manifest_.gaps.missing.contains(shard)) return {};
  const std::string place = backup::ShardDirectory(directory_, shard);
  if (Status sized = CheckShardDirectory(place, manifest_.shards[shard].files); !sized) {
    return sized;
  }
  return backup::VisitRecords(place, manifest_.shards[shard].files, start, visit);
}

}  // namespace decree

// Backup: reading one that is finished.
#include <algorithm>

#include "decree/backup.h"
#include "kv/api/backup.h"
#include "kv/engine/row_cut.h"
#include "kv/fs/posix_file.h"
#include "server/backup/backup_files.h"
#include "server/backup/backup_manifest.h"

namespace decree {
namespace {

Error In(const std::string& place, const Error& error) {
  return Error(error.code(), place + ": " + error.detail());
}

Error NoShard(std::uint32_t shard) {
  return Error(Errc::kNotFound, "the backup has no shard " + std::to_string(shard));
}

Status VerifyFile(store::Files& files, const std::string& place, const BackupFile& file) {
  const std::string path = place + "/" + file.name;
  const Result<bool> there = files.Exists(path);
  if (!there) return there.error();
  if (!*there) return Error(Errc::kCorruption, path + " is missing");
  const Result<BackupFile> found = backup::SumFile(files, place, file.name);
  if (!found) return found.error();
  if (found->bytes != file.bytes) {
    return Error(Errc::kCorruption, path + " has " + std::to_string(found->bytes) +
                                        " bytes, the manifest says " + std::to_string(file.bytes));
  }
  if (found->checksum == file.checksum) return {};
  return Error(Errc::kCorruption, path + " is damaged: its checksum does not match the manifest");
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
  const auto files = store::SystemFiles();
  const std::vector<BackupFile>& listed = manifest_.shards[shard].files;
  for (const BackupFile& file : listed) {
    if (Status whole = VerifyFile(*files, place, file); !whole) return whole;
  }
  // These two change the records by being there, as after one backup was copied over another.
  for (const std::string name : {store::kUndoFile.data(), kRangeFile}) {
    if (std::ranges::count(listed, name, &BackupFile::name) > 0) continue;
    const Result<bool> stray = files->Exists(place + "/" + name);
    if (!stray) return stray.error();
    if (*stray) return Error(Errc::kCorruption, place + "/" + name + " is not in the manifest");
  }
  return {};
}

Status Backup::Verify(std::uint32_t shard) const {
  if (Status whole = VerifyFiles(shard); !whole) return whole;
  if (manifest_.gaps.missing.contains(shard)) return {};
  const BackupShard& wanted = manifest_.shards[shard];
  const std::string place = backup::ShardDirectory(directory_, shard);
  const Result<backup::RowsSummary> rows = backup::Summarize(place);
  if (!rows) return rows.error();
  const bool same = rows->slot == wanted.slot && rows->lasting == wanted.lasting &&
                    rows->expiring == wanted.expiring && rows->Has(wanted.range);
  if (same) return {};
  return Error(Errc::kCorruption, place + ": the records do not match the manifest");
}

Status Backup::ForEach(std::uint32_t shard,
                       const std::function<void(const BackupRecord&)>& visit) const {
  if (shard >= manifest_.shards.size()) return NoShard(shard);
  if (manifest_.gaps.missing.contains(shard)) return {};
  return backup::VisitRecords(backup::ShardDirectory(directory_, shard), visit);
}

}  // namespace decree

#include "kv/engine/rocksdb/read/rocks_snapshot.h"

#include <rocksdb/db.h>
#include <rocksdb/utilities/checkpoint.h>

#include <algorithm>
#include <map>
#include <mutex>
#include <set>
#include <utility>
#include <vector>

#include "kv/base/bug.h"
#include "kv/engine/rocksdb/integrity/rocks_opening.h"
#include "kv/engine/rocksdb/integrity/rocks_verify.h"
#include "kv/engine/rocksdb/rocks_shared.h"
#include "kv/fs/background_pool.h"
#include "kv/fs/file_removal.h"

namespace decree::store {
namespace {

// As a failed read, so that the replica checks its own files before it counts as damaged. The fault
// may have passed, or a compaction may have replaced the file since it was frozen.
void ReportSuspicion(RowsUse& use, const Error& error) {
  const bool unreadable = error == Errc::kCorruption || error == Errc::kIo;
  if (unreadable && !DECREE_BUG(BACKUP_HIDES_DAMAGE)) use.OnReadError({Errc::kIo, error.detail()});
}

class RocksSnapshot : public SnapshotSource {
 public:
  RocksSnapshot(std::string directory, const RocksDatabase& database,
                std::shared_ptr<BackgroundPool> removals)
      : directory_(std::move(directory)),
        origin_(database.path()),
        filesystem_(database.files()),
        removals_(std::move(removals)),
        use_(database.use()) {}
  ~RocksSnapshot() override { DiscardStagedTree(*removals_, filesystem_, directory_); }

  Status ListFiles(const FileChecksums& sums) {
    const Result<std::vector<std::string>> names = filesystem_->List(directory_);
    if (!names) return names.error();
    for (const std::string& name : *names) {
      const auto file = filesystem_->Open(directory_ + "/" + name, File::Mode::kRead);
      const Result<std::uint64_t> bytes = file ? (*file)->Size() : file.error();
      if (!bytes) {
        ReportSuspicion(*use_, bytes.error());
        return bytes.error();
      }
      // Unlike 7.8, newer RocksDB versions add the unused write-ahead log to a checkpoint.
      if (*bytes == 0 && name.ends_with(".log")) continue;
      const auto sum = sums.find(name);
      files_.push_back({name, *bytes, sum == sums.end() ? std::string() : sum->second});
      if (*bytes == 0) CheckBytes(files_.back(), 0, {});  // nobody will read it
    }
    return {};
  }

  const std::vector<SnapshotFile>& files() const override { return files_; }
  std::string directory() const override { return directory_; }

  Result<std::string> Read(const std::string& file, std::uint64_t offset,
                           std::size_t size) const override {
    for (const SnapshotFile& known : files_) {
      if (known.name != file) continue;
      if (HasMismatched(known)) return Mismatch(known);
      if (offset >= known.bytes) return std::string();
      const auto opened = filesystem_->Open(directory_ + "/" + file, File::Mode::kRead);
      Result<std::string> bytes =
          opened ? (*opened)->ReadAt(offset, std::min<std::uint64_t>(size, known.bytes - offset))
                 : opened.error();
      bytes ? CheckBytes(known, offset, *bytes) : ReportSuspicion(*use_, bytes.error());
      return bytes;
    }
    return Error(Errc::kNotFound, "no snapshot file " + file);
  }

  // Without a sync: nothing reads a snapshot after a restart.
  Status Append(std::string_view file, std::string_view bytes) override {
    const bool first = files_.empty() || files_.back().name != file;
    if (first) files_.push_back({std::string(file), 0, {}});
    const auto opened = filesystem_->Open(directory_ + "/" + files_.back().name,
                                          first ? File::Mode::kCreate : File::Mode::kReadWrite);
    if (!opened) return opened.error();
    const std::uint64_t offset = files_.back().bytes;
    files_.back().bytes += bytes.size();
    return (*opened)->WriteAt(offset, bytes);
  }

 private:
  struct Progress {
    std::uint64_t bytes = 0;  // from the start of the file
    FileChecksum sum;
  };

  // Reads may overlap or be repeated. One that leaves a gap is not checked: only a transfer reads
  // like that, and its receiver reports a file that did not arrive whole.
  void CheckBytes(const SnapshotFile& file, std::uint64_t offset, std::string_view bytes) const {
    if (file.checksum.empty()) return;
    const std::lock_guard lock(mutex_);
    Progress& read = progress_[file.name];
    if (offset > read.bytes || offset + bytes.size() < read.bytes) return;
    read.sum.Add(bytes.substr(read.bytes - offset));
    read.bytes = offset + bytes.size();
    if (read.bytes < file.bytes) return;
    if (read.sum.Get() != file.checksum) {
      mismatched_.insert(file.name);
      ReportSuspicion(*use_, Mismatch(file));
    }
    progress_.erase(file.name);
  }

  Error Mismatch(const SnapshotFile& file) const {
    return {Errc::kCorruption, origin_ + "/" + file.name + " does not match its checksum"};
  }

  // A reader that has got wrong bytes reads once more, to learn whether the file is to blame.
  bool HasMismatched(const SnapshotFile& file) const {
    const std::lock_guard lock(mutex_);
    return mismatched_.contains(file.name);
  }

  const std::string directory_;
  const std::string origin_;  // the directory of the database
  const std::shared_ptr<Files> filesystem_;
  const std::shared_ptr<BackgroundPool> removals_;
  const std::shared_ptr<RowsUse> use_;
  std::vector<SnapshotFile> files_;
  mutable std::mutex mutex_;  // between reads
  mutable std::map<std::string, Progress> progress_;
  mutable std::set<std::string> mismatched_;
};

rocksdb::Status CreateCheckpoint(RocksDatabase& database, const std::string& directory) {
  rocksdb::Checkpoint* raw = nullptr;
  rocksdb::Status status = rocksdb::Checkpoint::Create(&database.db(), &raw);
  if (!status.ok()) return status;
  const std::unique_ptr<rocksdb::Checkpoint> checkpoint(raw);
  constexpr std::uint64_t kNoFlush = UINT64_MAX;
  status = checkpoint->CreateCheckpoint(directory, kNoFlush);
  if (status.ok() || !database.RepairOptionsFile()) return status;
  return checkpoint->CreateCheckpoint(directory, kNoFlush);
}

Error CheckpointError(const RocksDatabase& database, const rocksdb::Status& status,
                      const std::string& directory) {
  const Error error = RocksError(status, directory);
  if (error == Errc::kBusy) return error;
  if (const Status whole = CheckManifest(database); !whole && whole.error() == Errc::kCorruption) {
    database.use()->OnReadError(whole.error());
    return whole.error();
  }
  // After failed changes, RocksDB 7.8 names a manifest that only its next change will create.
  if (status.IsPathNotFound() && status.ToString().find("MANIFEST-") != std::string::npos)
    return {Errc::kBusy, error.detail()};
  if (error == Errc::kCorruption || IsFailedTableRead(status))
    ReportSuspicion(*database.use(), error);
  return error;
}

}  // namespace

Result<std::shared_ptr<SnapshotSource>> FreezeRocks(RocksDatabase& database, Slot applied,
                                                    const std::string& directory,
                                                    std::shared_ptr<BackgroundPool> removals) {
  // Before the files are frozen: a table that is made in between has no checksum here, one that
  // goes is not among the files.
  const Result<FileChecksums> sums = ChecksumsOf(database.db(), directory);
  if (!sums) return sums.error();
  auto snapshot = std::make_shared<RocksSnapshot>(directory, database, std::move(removals));
  if (const auto status = CreateCheckpoint(database, directory); !status.ok())
    return CheckpointError(database, status, directory);
  if (Status listed = snapshot->ListFiles(*sums); !listed) return listed.error();
  if (Status whole = CheckCheckpoint(database, directory, applied); !whole) {
    ReportSuspicion(*database.use(), whole.error());
    return whole.error();
  }
  return std::shared_ptr<SnapshotSource>(std::move(snapshot));
}

namespace {

// RocksDB takes a damaged length in the last records of a manifest for a torn write, and opens an
// earlier state. It also verifies no table for which it has no checksum.
rocksdb::Status CheckTablesAreListed(rocksdb::DB& db, const std::string& path,
                                     const FileChecksums& listed) {
  std::vector<std::string> names;
  if (rocksdb::Status read = db.GetEnv()->GetChildren(path, &names); !read.ok()) return read;
  for (const std::string& name : names) {
    if (name.ends_with(".sst") && !listed.contains(name)) {
      return rocksdb::Status::Corruption(name + " has no checksum in the manifest");
    }
  }
  return rocksdb::Status::OK();
}

rocksdb::Status CompareTables(rocksdb::DB& db, const std::string& path,
                              const FileChecksums& arrived) {
  const Result<FileChecksums> wanted = ChecksumsOf(db, path);
  if (!wanted) return rocksdb::Status::Corruption(wanted.error().detail());
  if (rocksdb::Status all = CheckTablesAreListed(db, path, *wanted); !all.ok()) return all;
  if (DECREE_BUG(FILE_CHECKSUMS_NOT_COMPARED)) return rocksdb::Status::OK();
  for (const auto& [name, sum] : *wanted) {
    const auto found = arrived.find(name);
    if (found == arrived.end()) return VerifyDataFiles(db);
    if (found->second != sum) {
      return rocksdb::Status::Corruption(name + " does not match its checksum in the manifest");
    }
  }
  return rocksdb::Status::OK();
}

}  // namespace

Status CheckRocksFiles(const std::string& path, const RocksShared& shared,
                       const FileChecksums& sums) {
  std::unique_ptr<rocksdb::DB> db;
  rocksdb::Status status =
      OpenRocks(shared.ReadOnlyRowOptions(), path, RocksAccess::kReadOnly, &db);
  if (!status.ok() && DECREE_BUG(MISSING_FILE_IGNORED)) return {};
  // Opening reads no row. What was damaged at its source must not be met for the first time when it
  // is in use here: then it would be this disk that is damaged.
  if (status.ok()) status = CompareTables(*db, path, sums);
  if (status.ok()) return {};
  const Error error = RocksError(status, path);
  // RocksDB reports some kinds of damage as I/O errors, such as a missing CURRENT file.
  const bool not_read =
      error == Errc::kNoSpace || error == Errc::kBusy || IsFailedTableRead(status);
  return not_read ? error : Error(Errc::kCorruption, error.detail());
}

}  // namespace decree::store

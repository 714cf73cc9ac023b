#include "kv/engine/rocksdb/files/rocks_files.h"

#include "kv/base/check.h"
#include "kv/base/process_exit.h"
#include "kv/engine/rocksdb/files/rocks_directory.h"
#include "kv/engine/rocksdb/rocks_status.h"

namespace decree::store {
namespace {

thread_local std::set<std::string>* kept_links = nullptr;

bool IsOptions(const std::string& path) {
  const std::size_t name = path.rfind('/') + 1;  // 0: there is no slash
  return path.compare(name, 8, "OPTIONS-") == 0;
}

bool IsCheckpoint(std::string_view directory) {
  return directory.substr(directory.rfind('/') + 1).starts_with(kCheckpointPrefix);
}

bool NeedsNoSync(const std::string& path) {
  return IsOptions(path) || IsCheckpoint(std::string_view(path).substr(0, path.rfind('/')));
}

// Before RocksDB 9.6, two failed changes in a row make it take its live manifest for obsolete. In
// doubt the file stays, and a later scan of the directory removes it.
bool MayBeLiveManifest(rocksdb::FileSystem& files, const std::string& path) {
  const std::size_t name = path.rfind('/') + 1;
  if (!path.substr(name).starts_with("MANIFEST-")) return false;
  std::string current;
  const auto read = rocksdb::ReadFileToString(&files, path.substr(0, name) + "CURRENT", &current);
  return read.ok() ? current == path.substr(name) + "\n" : !read.IsPathNotFound();
}

class UnsyncedFile : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  using FSWritableFileOwnerWrapper::FSWritableFileOwnerWrapper;
  rocksdb::IOStatus Sync(const rocksdb::IOOptions&, rocksdb::IODebugContext*) override {
    return rocksdb::IOStatus::OK();
  }
  rocksdb::IOStatus Fsync(const rocksdb::IOOptions&, rocksdb::IODebugContext*) override {
    return rocksdb::IOStatus::OK();
  }
};

class Directory : public rocksdb::FSDirectoryWrapper {
 public:
  Directory(std::unique_ptr<rocksdb::FSDirectory> directory, bool checkpoint)
      : FSDirectoryWrapper(std::move(directory)), checkpoint_(checkpoint) {}
  rocksdb::IOStatus FsyncWithDirOptions(const rocksdb::IOOptions& options,
                                        rocksdb::IODebugContext* debug,
                                        const rocksdb::DirFsyncOptions& why) override {
    const bool renamed = why.reason == rocksdb::DirFsyncOptions::kFileRenamed;
    if (checkpoint_ || (renamed && IsOptions(why.renamed_new_name))) return rocksdb::IOStatus::OK();
    return FSDirectoryWrapper::FsyncWithDirOptions(options, debug, why);
  }

 private:
  const bool checkpoint_;
};

}  // namespace

rocksdb::IOStatus AsSyncResult(rocksdb::IOStatus status, const SyncFailures& failures) {
  PauseIfExiting();  // an exit does not wait for a slow sync
  const std::string_view text = status.getState() == nullptr ? "" : status.getState();
  if (!status.IsIOError()) return status;
  failures.Report();
  return rocksdb::IOStatus::IOError(kFailedSyncText, text);
}

rocksdb::IOStatus RocksFiles::NewSequentialFile(const std::string& path,
                                                const rocksdb::FileOptions& options,
                                                std::unique_ptr<rocksdb::FSSequentialFile>* file,
                                                rocksdb::IODebugContext* debug) {
  std::uint64_t bytes = 0;
  if ((path.ends_with("/CURRENT") || path.ends_with("/IDENTITY")) &&
      target()->GetFileSize(path, options.io_options, &bytes, debug).ok() &&
      bytes > kMaxOneLineFileBytes) {
    return rocksdb::IOStatus::Corruption(path + " has " + std::to_string(bytes) +
                                         " bytes, above the limit of " +
                                         std::to_string(kMaxOneLineFileBytes));
  }
  return RetryableIfTransient(target()->NewSequentialFile(path, options, file, debug));
}

rocksdb::IOStatus RocksFiles::NewRandomAccessFile(
    const std::string& path, const rocksdb::FileOptions& options,
    std::unique_ptr<rocksdb::FSRandomAccessFile>* file, rocksdb::IODebugContext* debug) {
  return RetryableIfTransient(target()->NewRandomAccessFile(path, options, file, debug));
}

rocksdb::IOStatus RocksFiles::NewWritableFile(const std::string& path,
                                              const rocksdb::FileOptions& options,
                                              std::unique_ptr<rocksdb::FSWritableFile>* file,
                                              rocksdb::IODebugContext* debug) {
  rocksdb::IOStatus opened =
      RetryableIfTransient(target()->NewWritableFile(path, options, file, debug));
  if (opened.ok() && NeedsNoSync(path)) *file = std::make_unique<UnsyncedFile>(std::move(*file));
  return opened;
}

rocksdb::IOStatus RocksFiles::NewDirectory(const std::string& path,
                                           const rocksdb::IOOptions& options,
                                           std::unique_ptr<rocksdb::FSDirectory>* directory,
                                           rocksdb::IODebugContext* debug) {
  rocksdb::IOStatus opened =
      RetryableIfTransient(target()->NewDirectory(path, options, directory, debug));
  if (!opened.ok()) return opened;
  *directory = std::make_unique<Directory>(std::move(*directory), IsCheckpoint(path));
  return opened;
}

// After a failed stat, RocksDB says that the path is no directory.
rocksdb::IOStatus RocksFiles::CreateDirIfMissing(const std::string& path,
                                                 const rocksdb::IOOptions& options,
                                                 rocksdb::IODebugContext* debug) {
  rocksdb::IOStatus created = target()->CreateDirIfMissing(path, options, debug);
  if (created.ok()) return created;
  bool is_directory = false;
  rocksdb::IOStatus found = target()->IsDirectory(path, options, &is_directory, debug);
  return IsTransient(found) || (found.ok() && is_directory) ? found : created;
}

// RocksDB's own check drops the text of its errno, so a failed one is repeated with stat.
rocksdb::IOStatus RocksFiles::FileExists(const std::string& path, const rocksdb::IOOptions& options,
                                         rocksdb::IODebugContext* debug) {
  // Decree archives no WAL. RocksDB fails an assertion if it cannot tell that during a checkpoint.
  if (path.ends_with("/archive")) return rocksdb::IOStatus::NotFound();
  rocksdb::IOStatus found = target()->FileExists(path, options, debug);
  if (!found.IsIOError()) return found;
  std::uint64_t size = 0;
  found = GetFileSize(path, options, &size, debug);
  return found.IsPathNotFound() ? rocksdb::IOStatus::NotFound() : found;
}

rocksdb::IOStatus RocksFiles::GetFileSize(const std::string& path,
                                          const rocksdb::IOOptions& options, std::uint64_t* size,
                                          rocksdb::IODebugContext* debug) {
  return RetryableIfTransient(target()->GetFileSize(path, options, size, debug));
}

rocksdb::IOStatus RocksFiles::LinkFile(const std::string& from, const std::string& to,
                                       const rocksdb::IOOptions& options,
                                       rocksdb::IODebugContext* debug) {
  if (kept_links != nullptr) kept_links->insert(to);
  rocksdb::IOStatus linked = target()->LinkFile(from, to, options, debug);
  if (linked.ok() || ClassifyStatus(FileCall::kOptional, linked) != ErrorClass::kUnsupported)
    return linked;
  return rocksdb::IOStatus::NotSupported(linked.ToString());
}

rocksdb::IOStatus RocksFiles::DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                                         rocksdb::IODebugContext* debug) {
  if (kept_links != nullptr && kept_links->contains(path)) return rocksdb::IOStatus::OK();
  if (MayBeLiveManifest(*this, path)) return rocksdb::IOStatus::OK();
  return target()->DeleteFile(path, options, debug);
}

KeepLinksScope::KeepLinksScope() {
  DECREE_CHECK(kept_links == nullptr);
  kept_links = &links_;
}

KeepLinksScope::~KeepLinksScope() { kept_links = nullptr; }

}  // namespace decree::store

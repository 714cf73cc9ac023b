#include "kv/engine/rocksdb/rocks_files.h"

#include <errno.h>

#include <cstring>

#include "kv/base/check.h"
#include "kv/base/process_exit.h"

namespace decree::store {
namespace {

thread_local std::set<std::string>* kept_links = nullptr;

rocksdb::IOStatus Retryable(rocksdb::IOStatus status) {
  if (IsTooManyFiles(status)) status.SetRetryable(true);
  return status;
}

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

// RocksDB keeps the number of an error only as its text.
bool IsTooManyFiles(const rocksdb::Status& status) {
  if (!status.IsIOError() || status.getState() == nullptr) return false;
  return std::strstr(status.getState(), std::strerror(EMFILE)) != nullptr ||
         std::strstr(status.getState(), std::strerror(ENFILE)) != nullptr;
}

rocksdb::IOStatus AsSyncResult(rocksdb::IOStatus status, const SyncFailures& failures) {
  PauseIfExiting();  // an exit does not wait for a slow sync
  const std::string_view text = status.getState() == nullptr ? "" : status.getState();
  if (!status.IsIOError()) return status;
  failures.Report();
  return rocksdb::IOStatus::IOError("a sync failed", text);
}

rocksdb::IOStatus RocksFiles::NewSequentialFile(const std::string& path,
                                                const rocksdb::FileOptions& options,
                                                std::unique_ptr<rocksdb::FSSequentialFile>* file,
                                                rocksdb::IODebugContext* debug) {
  return Retryable(target()->NewSequentialFile(path, options, file, debug));
}

rocksdb::IOStatus RocksFiles::NewRandomAccessFile(
    const std::string& path, const rocksdb::FileOptions& options,
    std::unique_ptr<rocksdb::FSRandomAccessFile>* file, rocksdb::IODebugContext* debug) {
  return Retryable(target()->NewRandomAccessFile(path, options, file, debug));
}

rocksdb::IOStatus RocksFiles::NewWritableFile(const std::string& path,
                                              const rocksdb::FileOptions& options,
                                              std::unique_ptr<rocksdb::FSWritableFile>* file,
                                              rocksdb::IODebugContext* debug) {
  rocksdb::IOStatus opened = Retryable(target()->NewWritableFile(path, options, file, debug));
  if (opened.ok() && NeedsNoSync(path)) *file = std::make_unique<UnsyncedFile>(std::move(*file));
  return opened;
}

rocksdb::IOStatus RocksFiles::NewDirectory(const std::string& path,
                                           const rocksdb::IOOptions& options,
                                           std::unique_ptr<rocksdb::FSDirectory>* directory,
                                           rocksdb::IODebugContext* debug) {
  rocksdb::IOStatus opened = Retryable(target()->NewDirectory(path, options, directory, debug));
  if (!opened.ok()) return opened;
  *directory = std::make_unique<Directory>(std::move(*directory), IsCheckpoint(path));
  return opened;
}

rocksdb::IOStatus RocksFiles::LinkFile(const std::string& from, const std::string& to,
                                       const rocksdb::IOOptions& options,
                                       rocksdb::IODebugContext* debug) {
  if (kept_links != nullptr) kept_links->insert(to);
  return target()->LinkFile(from, to, options, debug);
}

rocksdb::IOStatus RocksFiles::DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                                         rocksdb::IODebugContext* debug) {
  if (kept_links != nullptr && kept_links->contains(path)) return rocksdb::IOStatus::OK();
  return target()->DeleteFile(path, options, debug);
}

KeepLinksScope::KeepLinksScope() {
  DECREE_CHECK(kept_links == nullptr);
  kept_links = &links_;
}

KeepLinksScope::~KeepLinksScope() { kept_links = nullptr; }

}  // namespace decree::store

#include "kv/engine/rocksdb/files/replica_files.h"

#include <cstdint>
#include <utility>

#include "kv/engine/rocksdb/rocks_status.h"

namespace decree::store {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

class NoLock : public rocksdb::FileLock {};

class ClosedDirectory : public rocksdb::FSDirectory {
 public:
  explicit ClosedDirectory(std::string path) : path_(std::move(path)) {}

  IOStatus Fsync(const IOOptions& options, IODebugContext* debug) override {
    return FsyncWithDirOptions(options, debug, rocksdb::DirFsyncOptions());
  }
  IOStatus FsyncWithDirOptions(const IOOptions& options, IODebugContext* debug,
                               const rocksdb::DirFsyncOptions& why) override {
    std::unique_ptr<rocksdb::FSDirectory> open;
    IOStatus status = rocksdb::FileSystem::Default()->NewDirectory(path_, options, &open, debug);
    if (status.ok()) return open->FsyncWithDirOptions(options, debug, why);
    // No sync returns this subcode, so the disk is not blamed (rocks_reserve_files.cc).
    return RetryableIfTransient(
        IOStatus::PathNotFound("cannot open a directory", status.ToString()));
  }
  IOStatus Close(const IOOptions&, IODebugContext*) override { return IOStatus::OK(); }

 private:
  const std::string path_;
};

// Opened again only if something is written to it after all.
class ClosedLog : public rocksdb::FSWritableFile {
 public:
  ClosedLog(std::string path, const rocksdb::FileOptions& options)
      : path_(std::move(path)), options_(options) {}

  using rocksdb::FSWritableFile::Append;
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* debug) override {
    if (!open_) {
      IOStatus opened =
          rocksdb::FileSystem::Default()->ReopenWritableFile(path_, options_, &open_, debug);
      if (!opened.ok()) return opened;
    }
    return open_->Append(data, options, debug);
  }
  IOStatus Flush(const IOOptions& options, IODebugContext* debug) override {
    return open_ ? open_->Flush(options, debug) : IOStatus::OK();
  }
  IOStatus Sync(const IOOptions& options, IODebugContext* debug) override {
    return open_ ? open_->Sync(options, debug) : IOStatus::OK();
  }
  IOStatus Close(const IOOptions& options, IODebugContext* debug) override {
    return open_ ? open_->Close(options, debug) : IOStatus::OK();
  }
  std::uint64_t GetFileSize(const IOOptions& options, IODebugContext* debug) override {
    return open_ ? open_->GetFileSize(options, debug) : 0;
  }
  bool IsSyncThreadSafe() const override { return true; }

 private:
  const std::string path_;
  const rocksdb::FileOptions options_;
  std::unique_ptr<rocksdb::FSWritableFile> open_;
};

}  // namespace

IOStatus ReplicaFiles::LockFile(const std::string& /*path*/, const IOOptions& /*options*/,
                                rocksdb::FileLock** lock, IODebugContext* /*debug*/) {
  *lock = new NoLock;
  return IOStatus::OK();
}

IOStatus ReplicaFiles::UnlockFile(rocksdb::FileLock* lock, const IOOptions& /*options*/,
                                  IODebugContext* /*debug*/) {
  delete lock;
  return IOStatus::OK();
}

IOStatus ReplicaFiles::NewDirectory(const std::string& path, const IOOptions& /*options*/,
                                    std::unique_ptr<rocksdb::FSDirectory>* directory,
                                    IODebugContext* /*debug*/) {
  *directory = std::make_unique<ClosedDirectory>(path);
  return IOStatus::OK();
}

IOStatus ReplicaFiles::NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                       std::unique_ptr<rocksdb::FSWritableFile>* file,
                                       IODebugContext* debug) {
  IOStatus created = target()->NewWritableFile(path, options, file, debug);
  if (!created.ok() || !path.ends_with(".log")) return created;
  IOStatus closed = (*file)->Close(options.io_options, debug);
  *file = std::make_unique<ClosedLog>(path, options);
  return closed;
}

}  // namespace decree::store

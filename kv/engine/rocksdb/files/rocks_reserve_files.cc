#include "kv/engine/rocksdb/files/rocks_reserve_files.h"

#include <string>
#include <string_view>
#include <utility>

#include "kv/engine/rocksdb/files/rocks_files.h"
#include "kv/engine/rocksdb/rocks_status.h"

namespace decree::store {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

std::string_view StateOf(const rocksdb::Status& status) {
  return status.IsIOError() && status.getState() != nullptr ? status.getState() : "";
}

template <class Call>
IOStatus RetryUntilSpace(FileReserve& reserve, ReserveUse use, std::uint64_t bytes,
                         const Call& call) {
  for (;;) {
    IOStatus status = call();
    if (status.ok() || ClassifyStatus(FileCall::kOrdinary, status) != ErrorClass::kNoSpace)
      return status;
    if (reserve.Release(bytes, use)) continue;
    if (use == ReserveUse::kTables) {
      IOStatus retryable = IOStatus::IOError(kTableWithoutSpaceText, StateOf(status));
      retryable.SetRetryable(true);
      return retryable;
    }
    if (!reserve.AwaitSpace()) return IOStatus::NoSpace(StateOf(status));
  }
}

// Not for calls that need a descriptor, because the waiting thread may be the one to close some.
template <class Call>
IOStatus RetryChange(FileReserve& reserve, ReserveUse use, std::uint64_t bytes, const Call& call) {
  for (;;) {
    IOStatus status = RetryUntilSpace(reserve, use, bytes, call);
    if (use == ReserveUse::kTables) return RetryableIfTransient(std::move(status));
    // Never retryable: before 9.6, RocksDB would reuse the sequence number of a failed log record.
    if (!IsTransient(status) || !reserve.AwaitSpace()) return status;
  }
}

class ReserveWritableFile : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  ReserveWritableFile(std::unique_ptr<rocksdb::FSWritableFile> file,
                      std::shared_ptr<FileReserve> reserve, ReserveUse use, SyncFailures failures)
      : FSWritableFileOwnerWrapper(std::move(file)),
        reserve_(std::move(reserve)),
        use_(use),
        failures_(std::move(failures)) {}

  // A failed append may have written a part, which leaves the file position undefined.
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* debug) override {
    IOStatus status = RetryChange(*reserve_, use_, data.size(), [&] {
      IOStatus appended = positioned_ ? target()->PositionedAppend(data, size_, options, debug)
                                      : target()->Append(data, options, debug);
      positioned_ = positioned_ || !appended.ok();
      return appended;
    });
    if (status.ok()) size_ += data.size();
    return status;
  }
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo& /*checksum*/,
                  IODebugContext* debug) override {
    return Append(data, options, debug);
  }
  IOStatus Sync(const IOOptions& options, IODebugContext* debug) override {
    return AsSyncResult(target()->Sync(options, debug), failures_);
  }
  IOStatus Fsync(const IOOptions& options, IODebugContext* debug) override {
    return AsSyncResult(target()->Fsync(options, debug), failures_);
  }

 private:
  const std::shared_ptr<FileReserve> reserve_;
  const ReserveUse use_;
  const SyncFailures failures_;
  std::uint64_t size_ = 0;
  bool positioned_ = false;
};

class ReserveDirectory : public rocksdb::FSDirectoryWrapper {
 public:
  ReserveDirectory(std::unique_ptr<rocksdb::FSDirectory> directory, SyncFailures failures)
      : FSDirectoryWrapper(std::move(directory)), failures_(std::move(failures)) {}
  IOStatus Fsync(const IOOptions& options, IODebugContext* debug) override {
    return OnSynced(FSDirectoryWrapper::Fsync(options, debug));
  }
  IOStatus FsyncWithDirOptions(const IOOptions& options, IODebugContext* debug,
                               const rocksdb::DirFsyncOptions& why) override {
    return OnSynced(FSDirectoryWrapper::FsyncWithDirOptions(options, debug, why));
  }

 private:
  // A replica's directory is opened only now, and a failure to open it is no failed sync.
  IOStatus OnSynced(const IOStatus& status) const {
    if (!status.IsPathNotFound()) return AsSyncResult(status, failures_);
    IOStatus not_opened = IOStatus::IOError(StateOf(status));
    not_opened.SetRetryable(status.GetRetryable());
    return not_opened;
  }

  const SyncFailures failures_;
};

class ReserveFileSystem : public rocksdb::FileSystemWrapper {
 public:
  ReserveFileSystem(const std::shared_ptr<rocksdb::FileSystem>& files,
                    std::shared_ptr<FileReserve> reserve, ReserveUse tables, SyncFailures failures)
      : FileSystemWrapper(files),
        reserve_(std::move(reserve)),
        tables_(tables),
        failures_(std::move(failures)) {}
  const char* Name() const override { return "DecreeReserveFiles"; }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           IODebugContext* debug) override {
    const bool rows = path.ends_with(".sst") || path.ends_with(".blob");
    const ReserveUse use = rows ? tables_ : ReserveUse::kEssential;
    IOStatus status = RetryUntilSpace(
        *reserve_, use, 0, [&] { return target()->NewWritableFile(path, options, file, debug); });
    if (status.ok())
      *file = std::make_unique<ReserveWritableFile>(std::move(*file), reserve_, use, failures_);
    return status;
  }
  IOStatus NewDirectory(const std::string& path, const IOOptions& options,
                        std::unique_ptr<rocksdb::FSDirectory>* directory,
                        IODebugContext* debug) override {
    IOStatus status = target()->NewDirectory(path, options, directory, debug);
    if (status.ok())
      *directory = std::make_unique<ReserveDirectory>(std::move(*directory), failures_);
    return status;
  }
  IOStatus CreateDir(const std::string& path, const IOOptions& options,
                     IODebugContext* debug) override {
    return AddName([&] { return target()->CreateDir(path, options, debug); });
  }
  IOStatus CreateDirIfMissing(const std::string& path, const IOOptions& options,
                              IODebugContext* debug) override {
    return AddName([&] { return target()->CreateDirIfMissing(path, options, debug); });
  }
  IOStatus RenameFile(const std::string& from, const std::string& to, const IOOptions& options,
                      IODebugContext* debug) override {
    return AddName([&] { return target()->RenameFile(from, to, options, debug); });
  }
  IOStatus LinkFile(const std::string& from, const std::string& to, const IOOptions& options,
                    IODebugContext* debug) override {
    return AddName([&] { return target()->LinkFile(from, to, options, debug); });
  }

 private:
  template <class Call>
  IOStatus AddName(const Call& call) {
    return RetryChange(*reserve_, ReserveUse::kEssential, 0, call);
  }

  const std::shared_ptr<FileReserve> reserve_;
  const ReserveUse tables_;
  const SyncFailures failures_;
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> RocksFilesWithReserve(
    const std::shared_ptr<rocksdb::FileSystem>& files, std::shared_ptr<FileReserve> reserve,
    ReserveUse tables, SyncFailures failures) {
  return std::make_shared<ReserveFileSystem>(files, std::move(reserve), tables,
                                             std::move(failures));
}

}  // namespace decree::store

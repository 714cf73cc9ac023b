#include "kv/fs/reserved_files.h"

#include <utility>

namespace decree::store {
namespace {

template <class Call>
auto RetryWithReserve(FileReserve& reserve, std::uint64_t bytes, const Call& call) {
  for (;;) {
    auto result = call();
    if (result || result.error() != Errc::kNoSpace) return result;
    if (!reserve.Release(bytes, ReserveUse::kEssential)) return result;
  }
}

// The kernel may have dropped the data, so a later sync would prove nothing.
Status AsSyncResult(Status synced) {
  if (synced || synced.error() != Errc::kNoSpace) return synced;
  return Error(Errc::kIo, synced.error().detail());
}

class ReservedFile : public File {
 public:
  ReservedFile(std::unique_ptr<File> file, std::shared_ptr<FileReserve> reserve,
               SyncFailures failures)
      : file_(std::move(file)), reserve_(std::move(reserve)), failures_(std::move(failures)) {}

  Status WriteAt(std::uint64_t offset, std::string_view bytes) override {
    return RetryWithReserve(*reserve_, bytes.size(), [&] { return file_->WriteAt(offset, bytes); });
  }
  Status ZeroFill(std::uint64_t from, std::uint64_t to) override {
    return RetryWithReserve(*reserve_, to - from, [&] { return file_->ZeroFill(from, to); });
  }
  Status Resize(std::uint64_t size) override {
    return RetryWithReserve(*reserve_, 0, [&] { return file_->Resize(size); });
  }
  Status Sync() override { return OnSynced(file_->Sync()); }

  Result<std::string> ReadAt(std::uint64_t offset, std::size_t size) const override {
    return file_->ReadAt(offset, size);
  }
  Result<std::uint64_t> Size() const override { return file_->Size(); }
  void WriteOut(std::uint64_t offset, std::uint64_t size) override {
    file_->WriteOut(offset, size);
  }
  Status WriteOutAwaited(std::uint64_t end) override {
    return OnSynced(file_->WriteOutAwaited(end));
  }
  const std::string& path() const override { return file_->path(); }

 private:
  Status OnSynced(const Status& synced) const {
    if (!synced) failures_.Report();
    return AsSyncResult(synced);
  }

  const std::unique_ptr<File> file_;
  const std::shared_ptr<FileReserve> reserve_;
  const SyncFailures failures_;
};

class ReservedFiles : public Files {
 public:
  ReservedFiles(std::shared_ptr<Files> files, std::shared_ptr<FileReserve> reserve,
                SyncFailures failures)
      : files_(std::move(files)), reserve_(std::move(reserve)), failures_(std::move(failures)) {}

  Result<std::unique_ptr<File>> Open(const std::string& path, File::Mode mode) override {
    auto file = RetryWithReserve(*reserve_, 0, [&] { return files_->Open(path, mode); });
    if (!file) return file.error();
    return std::unique_ptr<File>(
        std::make_unique<ReservedFile>(*std::move(file), reserve_, failures_));
  }
  Status Link(const std::string& from, const std::string& to) override {
    return RetryWithReserve(*reserve_, 0, [&] { return files_->Link(from, to); });
  }
  Status Rename(const std::string& from, const std::string& to) override {
    return RetryWithReserve(*reserve_, 0, [&] { return files_->Rename(from, to); });
  }
  Status MakeDirectory(const std::string& path) override {
    return RetryWithReserve(*reserve_, 0, [&] { return files_->MakeDirectory(path); });
  }
  Status SyncDirectory(const std::string& path) override {
    bool sync_failed = false;
    const Status synced = files_->OpenAndSyncDirectory(path, sync_failed);
    if (sync_failed) failures_.Report();
    return AsSyncResult(synced);
  }
  Status SyncNameOf(const std::string& directory) override {
    return AsSyncResult(files_->SyncNameOf(directory));
  }

  Result<std::unique_ptr<FileLock>> Lock(const std::string& path) override {
    return files_->Lock(path);
  }
  Status RemoveFile(const std::string& path) override { return files_->RemoveFile(path); }
  Status RemoveTree(const std::string& path) override { return files_->RemoveTree(path); }
  Result<bool> Exists(const std::string& path) override { return files_->Exists(path); }
  Result<std::vector<std::string>> List(const std::string& directory) override {
    return files_->List(directory);
  }
  DiskSpace Space(const std::string& path) override { return files_->Space(path); }
  std::uint64_t RandomSeed() override { return files_->RandomSeed(); }

 private:
  const std::shared_ptr<Files> files_;
  const std::shared_ptr<FileReserve> reserve_;
  const SyncFailures failures_;
};

}  // namespace

std::shared_ptr<Files> WithReserve(std::shared_ptr<Files> files,
                                   std::shared_ptr<FileReserve> reserve, SyncFailures failures) {
  return std::make_shared<ReservedFiles>(std::move(files), std::move(reserve), std::move(failures));
}

}  // namespace decree::store

#include <algorithm>
#include <list>
#include <map>
#include <mutex>
#include <utility>

#include "kv/engine/rocksdb/disk/file_disk_rows.h"
#include "kv/engine/rocksdb/integrity/rocks_checksum.h"
#include "kv/fs/file_removal.h"
#include "kv/fs/io_scheduler.h"
#include "kv/fs/staged_file.h"

namespace decree::store {
namespace {

constexpr std::size_t kUnsynced = 5;  // open files; of 8 to 64 MiB

class FileStaging : public Staging {
 public:
  FileStaging(FileDiskRows& rows, std::shared_ptr<Files> files, SyncFailures failures,
              ReplicaKey key, std::string directory)
      : rows_(rows),
        files_(std::move(files)),
        failures_(std::move(failures)),
        removals_(rows.pools().removals),
        key_(key),
        directory_(std::move(directory)) {}

  // Committed: the directory has moved away; else: dropped. An answer that is still awaited may
  // hold it for longer than its disk lives.
  ~FileStaging() override { DiscardStagedTree(*removals_, files_, directory_); }

  Status Append(const std::string& file, std::uint64_t offset, std::string_view bytes) override {
    std::unique_lock lock(mutex_);
    if (committed_) return AlreadyCommitted();
    if (Status fits = CheckStagedAppend(file, offset, Size(file)); !fits) return fits;
    const auto known = received_.find(file);
    if (known != received_.end() && known->second.linked) {
      return Error(Errc::kInvalidArgument, file + ": cannot append to a hard-linked snapshot file");
    }
    prepared_ = false;
    if (Status made = MakeDirectoryOnce(); !made) return made;
    if (Status opened = Use(file); !opened) return opened;
    OpenFile& open = unsynced_.back();
    Received& received = received_[file];
    open.writing = true;
    lock.unlock();
    bool sync_failed = false;
    Status written = WriteInPieces(*open.file, offset, bytes, &sync_failed);
    if (written) received.Add(offset, bytes);
    lock.lock();
    open.writing = false;
    return sync_failed ? OnSynced(written) : written;
  }

  // The name goes again if anything fails: nobody may ever write through it.
  Status Link(const std::string& file, const std::string& path) override {
    if (committed_) return AlreadyCommitted();
    if (Status fits = CheckStagedAppend(file, 0, 0); !fits) return fits;
    prepared_ = false;
    if (Status made = MakeDirectoryOnce(); !made) return made;
    if (Status linked = files_->Link(path, Place(file)); !linked) return linked;
    Received& received = received_[file] = Received();
    received.linked = true;
    Status read = ReadLinked(Place(file), received);
    if (read) return {};
    if (Status removed = files_->RemoveFile(Place(file)); !removed) return removed;
    received_.erase(file);
    return read;
  }

  Status KeepOnly(const std::set<std::string>& files) override {
    if (committed_) return AlreadyCommitted();
    prepared_ = false;
    if (Status synced = SyncAll(); !synced) return synced;
    for (auto it = received_.begin(); it != received_.end();) {
      if (files.contains(it->first)) {
        ++it;
        continue;
      }
      if (Status removed = files_->RemoveFile(Place(it->first)); !removed) return removed;
      it = received_.erase(it);
    }
    return {};
  }

  std::uint64_t Size(const std::string& file) const override {
    const auto known = received_.find(file);
    return known == received_.end() ? 0 : known->second.size;
  }

  Status Prepare() override {
    if (committed_) return AlreadyCommitted();
    if (Status made = MakeDirectoryOnce(); !made) return made;
    if (Status synced = SyncAll(); !synced) return synced;
    FileChecksums sums;
    for (const auto& [name, received] : received_) {
      if (received.linked) {
        if (Status synced = SyncAnew(Place(name)); !synced) return synced;
      }
      if (received.in_order) sums.emplace(name, received.sum.Get());
    }
    bool sync_failed = false;
    if (Status synced = files_->OpenAndSyncDirectory(directory_, sync_failed); !synced) {
      return sync_failed ? OnSynced(synced) : synced;
    }
    if (Status good = rows_.CheckStaged(directory_, sums); !good) return good;
    prepared_ = true;
    return {};
  }

  Result<std::unique_ptr<Engine>> Commit() override {
    if (committed_) return AlreadyCommitted();
    if (!prepared_) {
      if (Status prepared = Prepare(); !prepared) return prepared.error();
    }
    Result<std::unique_ptr<Engine>> engine = rows_.Replace(key_, directory_);
    committed_ = engine.has_value();
    return engine;
  }

 private:
  struct Received {
    std::uint64_t size = 0;
    bool linked = false;   // another name for a file that others have, too
    bool in_order = true;  // each byte once: their checksum is known
    FileChecksum sum;

    void Add(std::uint64_t offset, std::string_view bytes) {
      in_order = in_order && offset == size;
      if (in_order) sum.Add(bytes);
      size = std::max<std::uint64_t>(size, offset + bytes.size());
    }
  };

  struct OpenFile {
    std::string name;
    std::unique_ptr<File> file;
    bool writing = false;  // without the mutex
  };

  static Error AlreadyCommitted() {
    return Error(Errc::kInvalidArgument, "the snapshot is already installed");
  }

  std::string Place(const std::string& file) const { return directory_ + "/" + file; }

  // Not in the constructor, which runs on a worker: mkdir can wait for the file system's journal.
  Status MakeDirectoryOnce() {
    if (has_directory_) return {};
    Status made = files_->MakeDirectory(directory_);
    has_directory_ = made.has_value();
    return made;
  }

  // Computing each checksum here, and not all in Prepare, lets the caller report progress.
  Status ReadLinked(const std::string& path, Received& received) {
    constexpr std::size_t kReadBytes = std::size_t{256} << 10;
    const auto file = files_->Open(path, File::Mode::kRead);
    if (!file) return file.error();
    UseIdleCpu();
    for (;; YieldToRequests()) {
      const Result<std::string> bytes = (*file)->ReadAt(received.size, kReadBytes);
      if (!bytes) return bytes.error();
      received.Add(received.size, *bytes);
      if (bytes->size() < kReadBytes) return {};
    }
  }

  // The kernel reports a failed write-back once, so a later sync proves nothing. This also holds
  // for lack of space, which is not reported because it is no fault of the disk.
  Status OnSynced(const Status& status) {
    if (!status) synced_ = status;
    if (!status && status.error() == Errc::kIo) failures_.Report();
    return status;
  }

  Status SyncAnew(const std::string& path) {
    const auto file = files_->Open(path, File::Mode::kReadWrite);
    if (!file) return file.error();
    return OnSynced((*file)->Sync());
  }

  // Makes the file the last of unsynced_.
  Status Use(const std::string& name) {
    const auto open = std::ranges::find(unsynced_, name, &OpenFile::name);
    if (open != unsynced_.end()) {
      unsynced_.splice(unsynced_.end(), unsynced_, open);
      return synced_;
    }
    if (Status synced = SyncAllBut(kUnsynced - 1); !synced) return synced;
    const bool fresh = !received_.contains(name);
    if (fresh) {  // whatever has that name is none of ours
      const Result<bool> there = files_->Exists(Place(name));
      if (!there) return there.error();
      if (*there) {
        if (Status removed = files_->RemoveFile(Place(name)); !removed) return removed;
      }
    }
    auto file = files_->Open(Place(name), fresh ? File::Mode::kCreate : File::Mode::kReadWrite);
    if (!file) return file.error();
    unsynced_.push_back({name, *std::move(file)});
    return {};
  }

  // A sync waits for what is on its way to the disk, and would hold up what comes next: by the time
  // of a later file it has hardly anything left to wait for. Synced by whoever wrote it: a
  // descriptor that is opened later may not be told what went wrong.
  // What failed once is never whole, whatever a later sync says.
  Status SyncAllBut(std::size_t files) {
    auto open = unsynced_.begin();
    while (synced_ && unsynced_.size() > files && open != unsynced_.end()) {
      if (open->writing) {
        ++open;
        continue;
      }
      synced_ = OnSynced(open->file->Sync());
      open = unsynced_.erase(open);
    }
    return synced_;
  }
  Status SyncAll() { return SyncAllBut(0); }

  FileDiskRows& rows_;
  const std::shared_ptr<Files> files_;
  const SyncFailures failures_;
  const std::shared_ptr<BackgroundPool> removals_;  // for a worker, which must not wait
  const ReplicaKey key_;
  const std::string directory_;
  std::mutex mutex_;  // between Appends
  std::map<std::string, Received> received_;
  std::list<OpenFile> unsynced_;  // the least recently written first
  Status synced_;                 // all that came before them
  bool prepared_ = false;
  bool committed_ = false;
  bool has_directory_ = false;
};

}  // namespace

std::unique_ptr<Staging> MakeFileStaging(FileDiskRows& rows, std::shared_ptr<Files> files,
                                         SyncFailures failures, ReplicaKey key,
                                         std::string directory) {
  return std::make_unique<FileStaging>(rows, std::move(files), std::move(failures), key,
                                       std::move(directory));
}

}  // namespace decree::store

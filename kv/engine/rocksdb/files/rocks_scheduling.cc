#include "kv/engine/rocksdb/files/rocks_scheduling.h"

#include <rocksdb/system_clock.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "kv/engine/rocksdb/files/rocks_files.h"
#include "kv/fs/background_pool.h"
#include "kv/fs/file_removal.h"
#include "kv/fs/files.h"
#include "kv/fs/posix_file.h"

namespace decree::store {

class RocksThreads {
 public:
  struct Job {
    void (*run)(void*) = nullptr;
    void (*cancel)(void*) = nullptr;  // may be null
    void* argument = nullptr;
    void* tag = nullptr;
    rocksdb::Env::Priority pool = rocksdb::Env::LOW;
  };

  explicit RocksThreads(const RocksThreadsOptions& options)
      : flushes_({1, "decree-flush", options.scheduler, options.flush_priority}),
        compactions_({options.compaction_threads, "decree-merge", options.scheduler,
                      options.compaction_priority}) {}

  void Schedule(const Job& job) {
    std::uint64_t number = 0;
    {
      const std::lock_guard lock(mutex_);
      number = ++last_number_;
      queued_.emplace(number, job);
    }
    BackgroundPool& pool = job.pool == rocksdb::Env::HIGH ? flushes_ : compactions_;
    pool.Submit(nullptr, [this, number] { Run(number); });
  }

  // A closing database cancels its queued jobs, and waits for the others.
  int Cancel(const void* tag, rocksdb::Env::Priority pool) {
    std::vector<Job> cancelled;
    {
      const std::lock_guard lock(mutex_);
      std::erase_if(queued_, [&](const auto& entry) {
        const bool matches = entry.second.tag == tag && entry.second.pool == pool;
        if (matches) cancelled.push_back(entry.second);
        return matches;
      });
    }
    for (const Job& job : cancelled) {
      if (job.cancel != nullptr) job.cancel(job.argument);
    }
    return static_cast<int>(cancelled.size());
  }

 private:
  void Run(std::uint64_t number) {
    std::unique_lock lock(mutex_);
    const auto entry = queued_.extract(number);
    lock.unlock();
    if (!entry.empty()) entry.mapped().run(entry.mapped().argument);
  }

  std::mutex mutex_;
  std::uint64_t last_number_ = 0;
  std::map<std::uint64_t, Job> queued_;
  BackgroundPool flushes_;  // the pools come last, because their threads use the rest
  BackgroundPool compactions_;
};

namespace {

bool HoldsRows(const std::string& path) {
  return path.ends_with(".sst") || path.ends_with(".blob");
}

// RocksDB's bytes_per_sync would leave the last megabyte dirty. Its RangeSync, if told to wait,
// becomes an fdatasync on ZFS, after ENOSYS and in a build without sync_file_range. So the pieces
// are written out through a second descriptor.
class PiecewiseFile : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  PiecewiseFile(std::unique_ptr<rocksdb::FSWritableFile> file, std::string path,
                SyncFailures failures)
      : FSWritableFileOwnerWrapper(std::move(file)),
        path_(std::move(path)),
        failures_(std::move(failures)) {}

  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    for (rocksdb::Slice rest = data; !rest.empty();) {
      const std::size_t size = std::min(rest.size(), kWritePieceBytes - size_ % kWritePieceBytes);
      rocksdb::IOStatus status = target()->Append({rest.data(), size}, options, debug);
      if (!status.ok()) return status;
      rest.remove_prefix(size);
      size_ += size;
      if (size_ % kWritePieceBytes == 0) status = WriteLastPiece();
      if (!status.ok()) return status;
      YieldToRequests();
    }
    return rocksdb::IOStatus::OK();
  }
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo& /*checksum*/,
                           rocksdb::IODebugContext* debug) override {
    return Append(data, options, debug);
  }

 private:
  // Waits for the piece before it. The kernel reports a failed write only once, so this is the
  // file's failed sync, and RocksDB must not resume after it as it does after lack of space (P8).
  rocksdb::IOStatus WriteLastPiece() {
    if (!write_back_) {
      auto opened = SystemFiles()->Open(path_, File::Mode::kRead);
      if (!opened) return rocksdb::IOStatus::OK();  // the next piece or the final sync covers it
      write_back_ = *std::move(opened);
    }
    const Status written = write_back_->WriteOutAwaited(size_);
    if (written) return rocksdb::IOStatus::OK();
    return AsSyncResult(rocksdb::IOStatus::IOError(written.error().detail()), failures_);
  }

  const std::string path_;
  const SyncFailures failures_;
  std::unique_ptr<File> write_back_;
  std::size_t size_ = 0;
};

class PiecewiseFiles : public rocksdb::FileSystemWrapper {
 public:
  PiecewiseFiles(const std::shared_ptr<rocksdb::FileSystem>& files, SyncFailures failures)
      : FileSystemWrapper(files), failures_(std::move(failures)) {}
  const char* Name() const override { return "DecreePiecewiseFiles"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    if (!HoldsRows(path)) return target()->NewWritableFile(path, options, file, debug);
    rocksdb::IOStatus status = target()->NewWritableFile(path, options, file, debug);
    if (status.ok()) *file = std::make_unique<PiecewiseFile>(std::move(*file), path, failures_);
    return status;
  }
  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    if (!HoldsRows(path)) return target()->DeleteFile(path, options, debug);
    const GradualRemoval removal(path);
    return target()->DeleteFile(path, options, debug);
  }

 private:
  const SyncFailures failures_;
};

class ScheduledEnv : public rocksdb::EnvWrapper {
 public:
  ScheduledEnv(const std::shared_ptr<rocksdb::FileSystem>& files,
               std::shared_ptr<RocksThreads> threads)
      : EnvWrapper(rocksdb::NewCompositeEnv(files)), threads_(std::move(threads)) {
    file_system_ = files;
    system_clock_ = target()->GetSystemClock();
  }
  const char* Name() const override { return "DecreeScheduledEnv"; }

  void Schedule(void (*run)(void*), void* argument, Priority pool, void* tag,
                void (*cancel)(void*)) override {
    threads_->Schedule({run, cancel, argument, tag, pool});
  }
  int UnSchedule(void* tag, Priority pool) override { return threads_->Cancel(tag, pool); }
  // RocksDB only asks whether a pool has threads.
  int GetBackgroundThreads(Priority pool) override { return pool == HIGH || pool == LOW ? 1 : 0; }
  void SetBackgroundThreads(int /*number*/, Priority /*pool*/) override {}
  void IncBackgroundThreadsIfNeeded(int /*number*/, Priority /*pool*/) override {}

 private:
  const std::shared_ptr<RocksThreads> threads_;
};

}  // namespace

std::shared_ptr<RocksThreads> NewRocksThreads(const RocksThreadsOptions& options) {
  return std::make_shared<RocksThreads>(options);
}

std::shared_ptr<rocksdb::Env> NewScheduledEnv(const std::shared_ptr<rocksdb::FileSystem>& files,
                                              std::shared_ptr<RocksThreads> threads,
                                              SyncFailures failures) {
  return std::make_shared<ScheduledEnv>(
      std::make_shared<PiecewiseFiles>(files, std::move(failures)), std::move(threads));
}

}  // namespace decree::store

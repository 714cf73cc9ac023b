#include "kv/engine/rocksdb/disk/file_disk.h"

#include <algorithm>
#include <utility>

#include "kv/base/check.h"
#include "kv/engine/rocksdb/disk/file_disk_facts.h"
#include "kv/engine/rocksdb/disk/file_disk_failure.h"
#include "kv/engine/rocksdb/disk/file_disk_identity.h"
#include "kv/engine/rocksdb/disk/file_disk_rows.h"
#include "kv/fs/file_limit.h"
#include "kv/fs/reserved_files.h"
#include "kv/wal/shard_log.h"

namespace decree::store {
namespace {

// At 1 ms per read, this many threads complete 32,000 reads per second.
constexpr std::size_t kMaxReadThreads = 32;

struct Parts {
  std::shared_ptr<Files> files;
  std::unique_ptr<FileLock> lock;  // first in, last out
  std::shared_ptr<FileReserve> reserve;
  std::shared_ptr<Files> staging_files;  // a snapshot must not use up the reserve
  DiskIdentity identity;
  std::shared_ptr<FailureMark> failure;
  SyncFailures sync_failures;
  std::shared_ptr<IoScheduler> scheduler = std::make_shared<IoScheduler>();
  EnginePools pools;
  std::unique_ptr<FileDiskRows> rows;
  std::unique_ptr<FileDiskFacts> facts;
  std::unique_ptr<BackgroundPool> metadata_jobs;
  std::unique_ptr<FileLog> log;
};

class FileDisk : public Disk {
 public:
  FileDisk(std::string path, Parts parts) : path_(std::move(path)), parts_(std::move(parts)) {}
  // Background jobs end before what they use goes away.
  ~FileDisk() override {
    parts_.reserve->AllowWaiting(false);
    parts_.metadata_jobs->Stop();
    parts_.pools.writes->Stop();
    parts_.pools.reads->Stop();
    parts_.pools.compactions->Stop();
    parts_.pools.repairs->Stop();
    parts_.pools.paced->Stop();
    parts_.pools.jobs->Stop();
    parts_.pools.removals->Stop();
  }

  Incarnation incarnation() const override { return parts_.identity.incarnation; }
  FormatLevel format_level() const override { return parts_.identity.format_level; }
  Status RaiseFormatLevel(FormatLevel level) override {
    DECREE_CHECK(level <= kNewestFormatLevel);
    if (level <= format_level()) return {};
    Status written = WriteIdentity(*parts_.files, path_, {incarnation(), false, level});
    if (written) parts_.identity.format_level = level;
    return written;
  }
  void UseFormatLevel(FormatLevel level) override {
    DECREE_CHECK(level <= format_level());
    if (level >= kOldestLevel) parts_.rows->AllowBlobFiles();
  }
  const std::string& path() const override { return path_; }
  Log& log() override { return *parts_.log; }

  DiskSpace space() const override {
    const DiskSpace space = parts_.reserve->Measure(parts_.rows->Demand());
    parts_.log->SetBudget(parts_.reserve->log_budget_bytes());
    parts_.rows->CloseIdleDatabases();
    // Not on the pool of flushes, whose threads may all be waiting for space.
    if (parts_.reserve->ClaimResize()) {
      parts_.pools.reads->Submit(nullptr, [reserve = parts_.reserve] { reserve->Resize(); });
    }
    return space;
  }
  DiskCounts counts() const override {
    DiskCounts counts;
    parts_.log->Count(counts);
    parts_.rows->Count(counts);
    return counts;
  }

  void RunInBackground(Task job) override { parts_.pools.jobs->Submit(nullptr, std::move(job)); }
  void RunPaced(IoPriority priority, Task job) override {
    const auto& pool = priority == IoPriority::kNormal ? parts_.pools.paced : parts_.pools.repairs;
    // Most such jobs copy snapshots. Workers spend half as long again on sending and receiving the
    // bytes, and cannot pause. Beside saturated workers the jobs take larger and cheaper steps, so
    // the workers' part is as large as theirs. Repairs are not slowed for that.
    const double copy_weight = parts_.scheduler->IsSaturated() ? 2 : 1.5;
    const double weight = priority == IoPriority::kNormal ? copy_weight : 1;
    pool->Submit(nullptr, [weight, job = std::move(job)] {
      SetPacedWeight(weight);
      job();
    });
  }
  void SetClients(const std::shared_ptr<const ClientActivity>& clients) override {
    parts_.scheduler->SetClients(clients);
  }
  void OnWorkerLoad(double load) override { parts_.scheduler->OnWorkerLoad(load); }
  void OnWorkerDelay(Duration delay) override { parts_.scheduler->OnWorkerDelay(delay); }
  void StopWaiting() override {
    parts_.reserve->AllowWaiting(false);
    parts_.log->StopWaiting();
  }
  void OnTakenOut(const Error& error) override {
    if (parts_.sync_failures.any()) parts_.failure->Leave(error);
  }
  std::unique_ptr<ScratchFile> NewScratchFile() override {
    return MakeScratchFile(parts_.staging_files, parts_.pools.removals, parts_.rows->FreshName());
  }
  void RunMetadataJob(Task job) override { parts_.metadata_jobs->Submit(nullptr, std::move(job)); }
  Result<std::optional<std::string>> GetMeta(std::string_view key) override {
    return parts_.facts->Get(key);
  }
  Status PutMeta(std::string_view key, std::string_view value) override {
    return parts_.facts->Put(key, value);
  }
  Status PutMetaBatch(const MetaBatch& batch) override { return parts_.facts->PutAll(batch); }
  Status DeleteMeta(std::string_view key) override { return parts_.facts->Delete(key); }
  Result<std::vector<std::pair<std::string, std::string>>> ListMeta(
      std::string_view prefix) override {
    return parts_.facts->List(prefix);
  }

  Result<std::unique_ptr<Engine>> OpenRows(ReplicaKey key) override {
    return parts_.rows->Open(key, parts_.log->TrimmedTo(key));
  }
  Result<std::unique_ptr<Staging>> Stage(ReplicaKey key) override {
    return MakeFileStaging(*parts_.rows, parts_.staging_files, parts_.sync_failures, key,
                           parts_.rows->FreshName());
  }
  Status RemoveRows(ReplicaKey key) override { return parts_.rows->Remove(key); }
  Status KeepRowsAside(ReplicaKey key) override { return parts_.rows->KeepAside(key); }
  Result<std::vector<ReplicaKey>> ListRows() override { return parts_.rows->List(); }
  std::string RowsPath(ReplicaKey key) const override { return parts_.rows->RowPath(key); }

 private:
  const std::string path_;
  Parts parts_;
};

std::shared_ptr<RocksShared> MakeShared(const FileDiskOptions& options, const Parts& parts) {
  RocksSharedOptions shared;
  shared.sync_failures = parts.sync_failures;
  shared.reserve = parts.reserve;
  shared.scheduler = parts.scheduler;
  shared.on_failure = [failure = parts.failure](const Error& error) { failure->Leave(error); };
  shared.block_cache_bytes = options.block_cache_bytes;
  shared.write_buffer_bytes = options.write_buffer_bytes;
  shared.cache_charge_bytes = options.cache_charge_bytes;
  shared.min_ingested_bytes = options.min_ingested_bytes;
  shared.background_threads = options.background_threads;
  shared.log = options.log;
  shared.files = options.files;
  shared.env = options.rocks_env;
  shared.run_flushes = options.run_rocks_flushes;
  return std::make_shared<RocksShared>(shared);
}

Status OpenLog(const FileDiskOptions& options, bool create, Parts* parts) {
  FileLogOptions log_options;
  log_options.directory = options.path + "/log";
  log_options.control_path = ControlPathOfLog(log_options.directory);
  log_options.create = create;
  log_options.segment_bytes = options.segment_bytes;
  log_options.goal_bytes = options.log_goal_bytes;
  log_options.on_failure = [failure = parts->failure](const Error& error) {
    failure->Leave(error);
  };
  log_options.on_client_sync = [scheduler = parts->scheduler](Duration took) {
    scheduler->OnSync(took);
  };
  log_options.files = options.files;
  log_options.in_spare_time = options.only_disk;
  log_options.waits_for_space = true;
  log_options.later = options.later;
  Result<std::unique_ptr<FileLog>> log = FileLog::Open(std::move(log_options));
  if (!log) return log.error();
  parts->log = *std::move(log);
  return {};
}

EnginePools MakePools(const FileDiskOptions& options, const Parts& parts) {
  using OnDemand = BackgroundPool::OnDemand;
  constexpr std::size_t kMaxWriteThreads = 8;  // a replica uses one at a time
  if (options.later) return {std::make_shared<BackgroundPool>(options.later)};
  const auto threads = static_cast<std::size_t>(std::max(1, options.background_threads));
  const auto paced = [&](const char* name, IoPriority priority) {
    return std::make_shared<BackgroundPool>(
        OnDemand{threads, name, parts.scheduler, [priority] { return priority; }});
  };
  const auto removal_priority = [reserve = parts.reserve] {
    return reserve->pressure() >= SpacePressure::kFull ? IoPriority::kUrgent : IoPriority::kNormal;
  };
  return {std::make_shared<BackgroundPool>(threads),
          std::make_shared<BackgroundPool>(
              OnDemand{kMaxReadThreads, "decree-read", {}, {}, PausableScope::Work::kRequests}),
          std::make_shared<BackgroundPool>(OnDemand{1, "decree-compact"}),
          paced("decree-paced", IoPriority::kNormal),
          paced("decree-repair", IoPriority::kHigh),
          std::make_shared<BackgroundPool>(
              OnDemand{1, "decree-remove", parts.scheduler, removal_priority}),
          std::make_shared<BackgroundPool>(
              OnDemand{kMaxWriteThreads, "decree-table", {}, {}, PausableScope::Work::kRequests})};
}

Status OpenParts(const FileDiskOptions& options, Parts* parts) {
  const bool create = parts->identity.fresh;
  const auto shared = MakeShared(options, *parts);
  parts->pools = MakePools(options, *parts);
  // Starts its first thread. A replica submits one write at a time, so it would never try again.
  if (!options.later) parts->pools.writes->Submit(nullptr, [] {});
  const std::uint64_t open_files =
      options.open_files != 0 ? options.open_files : OpenFileLimit() / 2;
  parts->rows = std::make_unique<FileDiskRows>(options.path, open_files, shared, parts->pools,
                                               options.files, options.lazy);
  if (Status prepared = parts->rows->Prepare(create); !prepared) return prepared;
  if (Status opened = OpenLog(options, create, parts); !opened) return opened;
  if (create) {
    if (Status made = options.files->MakeDirectory(options.path + "/meta"); !made) return made;
  }
  auto facts = FileDiskFacts::Open(options.path + "/meta", create, shared);
  if (!facts) return facts.error();
  parts->facts = *std::move(facts);
  parts->metadata_jobs =
      options.later ? std::make_unique<BackgroundPool>(options.later)
                    : std::make_unique<BackgroundPool>(BackgroundPool::OnDemand{1, "decree-meta"});
  if (!create) return {};
  if (Status named = options.files->SyncNameOf(options.path); !named) return named;
  if (Status synced = options.files->SyncDirectory(options.path); !synced) return synced;
  return ConfirmIdentity(*options.files, options.path);
}

}  // namespace

Result<std::unique_ptr<Disk>> OpenFileDisk(FileDiskOptions options) {
  if (Status made = MakeDirectories(*options.files, options.path); !made) return made.error();
  Parts parts;
  auto lock = LockDirectory(*options.files, options.path);
  if (!lock) return lock.error();
  parts.lock = *std::move(lock);
  parts.reserve = std::make_shared<FileReserve>(options.path, options.files,
                                                options.max_reserve_file_bytes, options.log);
  parts.staging_files = options.files;
  parts.files = options.files = WithReserve(options.files, parts.reserve, parts.sync_failures);
  parts.failure = std::make_shared<FailureMark>(options.path, options.files);
  if (Status sound = parts.failure->Check(); !sound) return sound.error();
  const Result<DiskIdentity> identity = ReadIdentity(*options.files, options.path);
  if (!identity) return identity.error();
  parts.identity = *identity;
  if (Status opened = OpenParts(options, &parts); !opened) return opened.error();
  parts.reserve->Measure({});
  parts.reserve->Resize();
  parts.reserve->AllowWaiting(true);
  return std::unique_ptr<Disk>(std::make_unique<FileDisk>(options.path, std::move(parts)));
}

}  // namespace decree::store

// What all RocksDBs of a disk share, and the one place where their options are set.
#pragma once

#include <rocksdb/cache.h>
#include <rocksdb/env.h>
#include <rocksdb/options.h>
#include <rocksdb/slice.h>
#include <rocksdb/status.h>
#include <rocksdb/write_buffer_manager.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "decree/result.h"
#include "kv/base/log_sink.h"
#include "kv/engine/rocksdb/compaction/compaction_stagger.h"
#include "kv/engine/rocksdb/compaction/rocks_counts.h"
#include "kv/engine/rocksdb/files/nonblocking_files.h"
#include "kv/engine/rocksdb/files/rocks_scheduling.h"
#include "kv/engine/rocksdb/rocks_status.h"
#include "kv/fs/disk_counts.h"
#include "kv/fs/file_cache.h"
#include "kv/fs/file_reserve.h"
#include "kv/fs/file_sync_failures.h"
#include "kv/fs/posix_file.h"

namespace rocksdb {
class DB;
}

namespace decree::store {

struct RocksSharedOptions {
  std::uint64_t block_cache_bytes = std::uint64_t{128} << 20;
  std::uint64_t write_buffer_bytes = std::uint64_t{256} << 20;
  int background_threads = 2;
  LogSink log;
  std::shared_ptr<Files> files = SystemFiles();  // where checkpoints are read and removed
  std::shared_ptr<rocksdb::Env> env;             // none: RocksDB's own, over the system's files
  // Where the environment has no threads: runs the flushes that are scheduled in it. Whoever is to
  // wait for one calls it before.
  std::function<void()> run_flushes;
  std::function<void(const Error&)> on_failure;  // a write or flush failed. Any thread
  SyncFailures sync_failures;
  // Each open database reduces the block cache by this much, down to a quarter of its size.
  std::uint64_t cache_charge_bytes = 0;
  // A smaller table of bulk work is not worth files of its own.
  std::uint64_t min_ingested_bytes = std::uint64_t{1} << 20;
  std::shared_ptr<FileReserve> reserve;  // none: lack of space stops a database
  std::shared_ptr<IoScheduler> scheduler = std::make_shared<IoScheduler>();
};

class RocksShared {
 public:
  explicit RocksShared(const RocksSharedOptions& options);
  // Rows of a replica: WAL off (the disk's log replays what a crash loses), so nothing is flushed
  // on closing either.
  rocksdb::Options RowOptions() const;
  // The same for a read-only instance, which may still be open when a writable one takes over.
  rocksdb::Options ReadOnlyRowOptions() const;
  // Databases that are opened from now on write blob files. Needs RocksDB's threads. Any thread.
  void AllowBlobFiles() { blob_files_ = true; }
  FileCache& tables() const { return *tables_; }  // the descriptors of all replicas' tables
  BlobOpenings& blob_openings() const { return *blob_openings_; }
  const std::shared_ptr<std::atomic<int>>& idle_iterators() const { return idle_iterators_; }
  // The disk's facts: few, small, each write synced.
  rocksdb::Options FactOptions() const;
  const std::shared_ptr<Files>& files() const { return options_.files; }
  std::chrono::nanoseconds Now() const { return std::chrono::nanoseconds(env_->NowNanos()); }
  void Count(DiskCounts& counts) const;
  SpaceDemand Demand() const;
  bool has_threads() const { return threads_ != nullptr; }  // which manual compactions need
  std::uint64_t min_ingested_bytes() const { return options_.min_ingested_bytes; }
  // Tables of bulk work bypass the memtables, and count like them: while they grow, and while they
  // wait to be written. Any thread.
  void CountGrowingTable(std::uint64_t before, std::uint64_t now) { growing_ += now - before; }
  void CountFrozenTable(std::uint64_t before, std::uint64_t now) { frozen_ += now - before; }
  bool IsOverWriteBufferLimit() const;  // without what is being written
  bool disk_full() const;
  std::uint64_t spare_bytes() const;  // until the disk is full
  template <class Read>
  auto TimeRowRead(const Read& read) {
    const auto began = Now();
    auto row = read();
    CountRowRead(Now() - began);
    return row;
  }
  void CountRowRead(std::chrono::nanoseconds took);
  // kBusy if a write of that size to the facts would have to wait for space.
  Status CheckRoom(std::uint64_t bytes, const std::string& path) const;
  IoPriority FlushPriority() const;
  IoPriority CompactionPriority() const;
  IoScheduler& scheduler() const { return *options_.scheduler; }
  RocksCounts& counts() const { return *counts_; }
  CompactionStagger& compaction_stagger() { return compaction_stagger_; }
  // Of the rows. Returns when they are durable.
  rocksdb::Status Flush(rocksdb::DB& db) const;
  // The status of something that had to become durable, or to be ready for it.
  Status Written(const rocksdb::Status& status, const std::string& path) const;
  void OnFailure(const Error& error) const;  // of a write or a sync
  bool sync_failed() const { return options_.sync_failures.any(); }
  // Any thread.
  void OnDatabaseOpened() { CountDatabases(1); }
  void OnDatabaseClosed() { CountDatabases(-1); }

 private:
  rocksdb::Options CommonOptions() const;
  void CountDatabases(int change);
  std::uint64_t UnflushedBytes() const;
  std::uint64_t GrowingBytes() const;  // those of them that nothing writes yet
  std::shared_ptr<RocksThreads> MakeThreads();

  const RocksSharedOptions options_;
  const std::shared_ptr<rocksdb::Cache> cache_;
  const std::shared_ptr<rocksdb::TableFactory> row_tables_;
  const std::shared_ptr<rocksdb::WriteBufferManager> write_buffers_;
  const std::shared_ptr<RocksCounts> counts_ = std::make_shared<RocksCounts>();
  const std::shared_ptr<rocksdb::Logger> logger_;
  const std::shared_ptr<FileCache> tables_ = std::make_shared<FileCache>(SIZE_MAX);
  const std::shared_ptr<BlobOpenings> blob_openings_ = std::make_shared<BlobOpenings>();
  const std::shared_ptr<std::atomic<int>> idle_iterators_ = std::make_shared<std::atomic<int>>(0);
  const std::shared_ptr<RocksThreads> threads_;  // null with options_.env
  const std::shared_ptr<rocksdb::Env> row_env_;
  const std::shared_ptr<rocksdb::Env> read_only_env_;
  const std::shared_ptr<rocksdb::Env> env_;
  CompactionStagger compaction_stagger_;
  std::atomic<bool> blob_files_{false};
  std::atomic<std::uint64_t> growing_{0};
  std::atomic<std::uint64_t> frozen_{0};
  std::mutex databases_mutex_;
  int databases_ = 0;
};

inline rocksdb::Slice Slice(std::string_view bytes) { return {bytes.data(), bytes.size()}; }

// What every iterator starts from.
rocksdb::ReadOptions IteratorOptions();

enum class RocksAccess : std::uint8_t { kReadWrite, kReadOnly };

// Opens a database with any supported RocksDB version. `*db` must be empty, and is set on success.
// With `paranoid_checks`, it also checks the sizes of all data files.
rocksdb::Status OpenRocks(const rocksdb::Options& options, const std::string& path,
                          RocksAccess access, std::unique_ptr<rocksdb::DB>* db);

}  // namespace decree::store

#include "kv/engine/rocksdb/rocks_shared.h"

#include <rocksdb/db.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>

#if ROCKSDB_MAJOR >= 8
#include <rocksdb/advanced_cache.h>  // defines rocksdb::Cache
#endif

#include <algorithm>
#include <cstdarg>
#include <cstdio>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/host_process.h"
#include "kv/engine/rocksdb/compaction/rocks_contents.h"
#include "kv/engine/rocksdb/compaction/rocks_sizing.h"
#include "kv/engine/rocksdb/database/rocks_recovery.h"
#include "kv/engine/rocksdb/files/nonblocking_files.h"
#include "kv/engine/rocksdb/files/replica_files.h"
#include "kv/engine/rocksdb/files/rocks_files.h"
#include "kv/engine/rocksdb/files/rocks_private_files.h"
#include "kv/engine/rocksdb/files/rocks_reserve_files.h"
#include "kv/engine/rocksdb/integrity/rocks_checksum.h"
#include "kv/engine/rocksdb/integrity/rocks_verify.h"

namespace decree::store {
namespace {

// Passes RocksDB's errors on and drops the rest: no LOG file, no descriptor for one, no growth.
class SinkLogger : public rocksdb::Logger {
 public:
  explicit SinkLogger(LogSink sink)
      : rocksdb::Logger(rocksdb::InfoLogLevel::ERROR_LEVEL), sink_(std::move(sink)) {}
  using rocksdb::Logger::Logv;
  void Logv(const char* format, va_list args) override {
    if (!sink_) return;
    char line[512];
    std::vsnprintf(line, sizeof line, format, args);
    sink_(LogLevel::kError, line);
  }

 private:
  const LogSink sink_;
};

std::shared_ptr<rocksdb::Env> OwnEnv(std::shared_ptr<rocksdb::FileSystem> files,
                                     const RocksSharedOptions& options, ReserveUse tables,
                                     std::shared_ptr<RocksThreads> threads) {
  if (options.reserve)
    files = RocksFilesWithReserve(files, options.reserve, tables, options.sync_failures);
  return NewScheduledEnv(std::make_shared<RocksFiles>(WithPrivateFiles(files)), std::move(threads),
                         options.sync_failures);
}

std::shared_ptr<rocksdb::Env> RowEnv(const std::shared_ptr<FileCache>& tables,
                                     const std::shared_ptr<BlobOpenings>& openings,
                                     const RocksSharedOptions& options,
                                     std::shared_ptr<RocksThreads> threads) {
  const auto files = std::make_shared<ReplicaFiles>();
  return OwnEnv(std::make_shared<NonBlockingFiles>(files, tables, openings), options,
                ReserveUse::kTables, std::move(threads));
}

// It reads tables as the replicas do, so that a failed read does not stop the database.
std::shared_ptr<rocksdb::Env> FactEnv(const RocksSharedOptions& options,
                                      std::shared_ptr<RocksThreads> threads) {
  const auto files = std::make_shared<NonBlockingFiles>(rocksdb::FileSystem::Default(),
                                                        std::make_shared<FileCache>(SIZE_MAX),
                                                        std::make_shared<BlobOpenings>());
  return OwnEnv(files, options, ReserveUse::kEssential, std::move(threads));
}

// On closing a read-only instance, some versions of RocksDB 11 delete the tables that it does not
// know (facebook/rocksdb#14881). Those may belong to the writable instance that replaced it.
class FilesWithoutDelete : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  const char* Name() const override { return "DecreeFilesWithoutDelete"; }
  rocksdb::IOStatus DeleteFile(const std::string& /*path*/, const rocksdb::IOOptions& /*options*/,
                               rocksdb::IODebugContext* /*debug*/) override {
    return rocksdb::IOStatus::OK();
  }
};

std::shared_ptr<rocksdb::Env> WithoutDelete(const rocksdb::Env& env,
                                            std::shared_ptr<RocksThreads> threads) {
  return NewScheduledEnv(std::make_shared<FilesWithoutDelete>(env.GetFileSystem()),
                         std::move(threads));
}

// Snapshots, backups and data directories pass between builds with different RocksDB versions, so
// every table must be readable by 7.8. Later versions default to formats that it rejects.
rocksdb::BlockBasedTableOptions PortableTableOptions() {
  rocksdb::BlockBasedTableOptions table;
  table.format_version = 5;
  table.checksum = rocksdb::kXXH3;
  return table;
}

// All databases of a disk share the factory, because each factory reserves cache space for its
// table readers in steps of 256 KiB.
std::shared_ptr<rocksdb::TableFactory> RowTableFactory(std::shared_ptr<rocksdb::Cache> cache) {
  rocksdb::BlockBasedTableOptions table = PortableTableOptions();
  table.block_cache = std::move(cache);
  // Indexes and filters outside the cache would save CPU time, but escape the memory budget.
  // Flushed blocks are not put into the cache, because a comparison of replicas would then not read
  // them from the disk.
  table.cache_index_and_filter_blocks = true;
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  table.cache_usage_options.options_overrides[rocksdb::CacheEntryRole::kBlockBasedTableReader]
      .charged = rocksdb::CacheEntryRoleOptions::Decision::kEnabled;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  // A get that misses the cache reads one partition. A whole filter can have megabytes.
  table.partition_filters = true;
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.metadata_block_size = 16 << 10;
  return std::shared_ptr<rocksdb::TableFactory>(rocksdb::NewBlockBasedTableFactory(table));
}

// The cache drops an entry that is larger than its shard, and tables that earlier releases wrote
// have whole filters. A shard keeps at least 4 MiB when open databases shrink the cache.
std::shared_ptr<rocksdb::Cache> NewBlockCache(std::uint64_t bytes) {
  constexpr std::uint64_t kMinShardBytes = std::uint64_t{16} << 20;
  constexpr int kMaxShardBits = 6;
  int shard_bits = 0;
  while (shard_bits < kMaxShardBits && bytes >> (shard_bits + 1) >= kMinShardBytes) ++shard_bits;
  return rocksdb::NewLRUCache(bytes, shard_bits);
}

}  // namespace

RocksShared::RocksShared(const RocksSharedOptions& options)
    : options_(options),
      cache_(NewBlockCache(options.block_cache_bytes)),
      row_tables_(RowTableFactory(cache_)),
      write_buffers_(std::make_shared<rocksdb::WriteBufferManager>(options.write_buffer_bytes)),
      logger_(std::make_shared<SinkLogger>(options.log)),
      threads_(options.env ? nullptr : MakeThreads()),
      row_env_(options.env ? options.env : RowEnv(tables_, blob_openings_, options, threads_)),
      read_only_env_(options.env ? options.env : WithoutDelete(*row_env_, threads_)),
      env_(options.env ? options.env : FactEnv(options, threads_)) {}

// The threads end before the members that the priorities read.
std::shared_ptr<RocksThreads> RocksShared::MakeThreads() {
  return NewRocksThreads({options_.scheduler,
                          static_cast<std::size_t>(std::max(1, options_.background_threads)),
                          [this] { return FlushPriority(); },
                          [this] { return CompactionPriority(); }});
}

std::uint64_t RocksShared::UnflushedBytes() const {
  return write_buffers_->memory_usage() + growing_ + frozen_;
}

std::uint64_t RocksShared::GrowingBytes() const {
  return write_buffers_->mutable_memtable_memory_usage() + growing_;
}

bool RocksShared::IsOverWriteBufferLimit() const {
  return write_buffers_->enabled() && GrowingBytes() > options_.write_buffer_bytes;
}

IoPriority RocksShared::FlushPriority() const {
  // The node delays writes when the rows that wait for a flush reach a third of its limit. That
  // limit counts each row twice, because it is also in the log.
  const std::uint64_t all = UnflushedBytes();
  const std::uint64_t waiting = all - std::min(all, GrowingBytes());
  return waiting > all / 8 || disk_full() ? IoPriority::kUrgent : IoPriority::kHigh;
}

// Level 0 is compacted from 4 tables on, and writes stall at 20. RocksDB compacts the level that is
// furthest over its size first, so debt at any level shows here. A series of splits adds many
// small tables and then stops, so those do not mean that writes outrun the compactions.
IoPriority RocksShared::CompactionPriority() const {
  constexpr std::uint64_t kBehind = 7;
  constexpr std::uint64_t kFarBehind = 10;
  constexpr std::uint64_t kNearStall = 17;
  const std::uint64_t tables = counts_->most_level0_tables();
  if (counts_->most_large_level0_tables() >= kFarBehind || tables >= kNearStall || disk_full()) {
    return IoPriority::kUrgent;
  }
  const bool behind =
      counts_->most_large_level0_tables() >= kBehind || tables > RocksSizing::kCopiedLevel0Tables;
  return behind ? IoPriority::kHigh : IoPriority::kNormal;
}

rocksdb::Options RocksShared::CommonOptions() const {
  rocksdb::Options options;
  options.env = env_.get();
  // The default of info_log_level depends on NDEBUG, which Debian's build leaves unset.
  options.info_log_level = rocksdb::InfoLogLevel::ERROR_LEVEL;
  options.info_log = logger_;
  options.keep_log_file_num = 1;
  options.stats_dump_period_sec = 0;  // no timer threads
  options.stats_persist_period_sec = 0;
  options.skip_stats_update_on_db_open = true;
  options.max_file_opening_threads = 1;
  options.max_background_jobs = options_.background_threads + 1;
  options.max_open_files = 20;  // the minimum
  options.table_cache_numshardbits = 0;  // each part of the cache would keep one table open
  options.max_manifest_file_size = std::uint64_t{64} << 10;  // each backup copies it whole
  options.manifest_preallocation_size = 0;  // the default takes 4 MiB of disk for each database
  options.paranoid_checks = true;
  options.listeners.push_back(NewRecoveryListener());
  // Later versions changed these defaults of RocksDB 7.8. It advises against switching the level
  // layout of an existing database, and an id in the manifest would travel with every snapshot.
  options.level_compaction_dynamic_level_bytes = false;
  options.write_dbid_to_manifest = false;
  // Each database keeps two such buffers, for its manifest and for a log that we do not use: by
  // default of 64 KiB, which was half of what an idle shard took.
  options.writable_file_max_buffer_size = 16 << 10;
  options.arena_block_size =
      32 << 10;  // the default of 1 MiB is reserved by every touched database
  return options;
}

// The case Overwrite of bench/micro/tuning_bench.cc measures the alternatives. With these options,
// compactions write 2.5 bytes per byte of data in a shard of 20 MB. Twice the flush size halves
// that, but a restart replays twice as much; half the size doubles it. Compacting level 0 at 8
// tables instead of 4 also halves it, but every scan seeks in each table. Universal compaction
// writes 2.2 bytes, but its tables take up to 2.4 times the data instead of 1.4.
rocksdb::Options RocksShared::RowOptions() const {
  rocksdb::Options options = CommonOptions();
  options.env = row_env_.get();
  options.max_open_files = 1024;  // bounds the table readers; tables_ bounds their descriptors
  options.file_checksum_gen_factory = WholeFileChecksums();
  options.allow_fallocate = false;  // each flush would take 18 MiB, or all that is left
  options.listeners.push_back(counts_);
  options.table_properties_collector_factories.push_back(NewRowCounterFactory());
  options.table_factory = row_tables_;
  // Turning compression off halves the CPU time, but only incompressible values gain.
  options.compression = rocksdb::kLZ4Compression;
  options.write_buffer_manager = write_buffers_;
  options.write_buffer_size = RocksSizing::kMemtableBytes;
  // Each write looks for the row before it, which mostly is not among the latest. 16 KiB: ten bits
  // for each row of 256 bytes that is there when the node asks for a flush.
  options.memtable_whole_key_filtering = true;
  options.memtable_prefix_bloom_size_ratio = 1.0 / 1024;
  // RocksDB neither delays nor stops writes on its own: they would hold the worker, and consensus
  // with it. RocksEngine::Stalled says when it is time to turn new ones away; these are the last
  // resort before the memory ends.
  options.max_write_buffer_number = 64;
  options.level0_slowdown_writes_trigger = 1'000'000;
  options.level0_stop_writes_trigger = 1'000'000;
  options.soft_pending_compaction_bytes_limit = 0;  // none
  options.hard_pending_compaction_bytes_limit = 0;
  // With flushes of 4 MiB into 100 MB, a level of 128 MiB compacts 13 bytes per byte, not 4.7.
  options.max_bytes_for_level_base = RocksSizing::kLevel1Bytes;
  options.target_file_size_base = std::uint64_t{8} << 20;
  options.target_file_size_multiplier = 2;
  // No compaction starts because of a table's age: opening an idle database must not delete tables
  // before they are pinned for the readers of its read-only instance.
  options.ttl = 0;
  options.compaction_readahead_size = 256 << 10;    // RocksDB 7.8 would read block by block
  options.allow_concurrent_memtable_write = false;  // one writer
  options.enable_write_thread_adaptive_yield = false;
  options.avoid_flush_during_shutdown = true;
  // Overwriting rows of 16 KiB writes 1.8 bytes per byte with blob files, and 4.9 without.
  options.enable_blob_files = blob_files_;
  options.min_blob_size = kMinBlobBytes;
  options.blob_file_size = std::uint64_t{32} << 20;
  options.blob_compression_type = rocksdb::kLZ4Compression;
  options.blob_cache = cache_;
  // RocksDB's own collection rewrites the oldest quarter of the files in every compaction, with or
  // without garbage. RocksDatabase::CollectBlobs replaces it.
  options.enable_blob_garbage_collection = false;
  return options;
}

rocksdb::Options RocksShared::ReadOnlyRowOptions() const {
  rocksdb::Options options = RowOptions();
  options.env = read_only_env_.get();
  options.disable_auto_compactions = true;
  return options;
}

rocksdb::Options RocksShared::FactOptions() const {
  rocksdb::Options options = CommonOptions();
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(PortableTableOptions()));
  options.write_buffer_size = std::size_t{1} << 20;
  // Every fact was synced: only a write that never finished may be missing, never one in the
  // middle.
  options.wal_recovery_mode = rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
  return options;
}

void RocksShared::CountDatabases(int change) {
  const std::lock_guard lock(databases_mutex_);
  databases_ += change;
  const std::uint64_t charged =
      static_cast<std::uint64_t>(databases_) * options_.cache_charge_bytes;
  const std::uint64_t full = options_.block_cache_bytes;
  cache_->SetCapacity(full - std::min(charged, full / 4 * 3));
}

void RocksShared::Count(DiskCounts& counts) const {
  counts.unflushed_bytes = UnflushedBytes();
  counts.cached_bytes = cache_->GetUsage();
  counts.flushed_bytes = counts_->flushed_bytes();
  counts.compacted_bytes = counts_->compacted_bytes();
  counts.pending_bytes = counts_->pending_bytes();
  counts.stalls = counts_->stalls();
  counts.background_reads = counts_->background_reads();
  counts.row_reads = counts_->row_reads();
  counts.row_read_time = counts_->row_read_time();
  options_.scheduler->Count(counts);
}

SpaceDemand RocksShared::Demand() const {
  return {UnflushedBytes(), counts_->largest_database_bytes(), counts_->flush_lacks_space()};
}

void RocksShared::CountRowRead(std::chrono::nanoseconds took) { counts_->CountRowRead(took); }

std::uint64_t RocksShared::spare_bytes() const {
  return options_.reserve ? options_.reserve->spare_bytes() : UINT64_MAX;
}

bool RocksShared::disk_full() const {
  return options_.reserve && options_.reserve->pressure() >= SpacePressure::kFull;
}

Status RocksShared::CheckRoom(std::uint64_t bytes, const std::string& path) const {
  if (!options_.reserve || options_.reserve->HasRoomFor(bytes)) return {};
  return Error(Errc::kBusy, path + ": the disk is full and its reserve is used up");
}

rocksdb::Status RocksShared::Flush(rocksdb::DB& db) const {
  rocksdb::FlushOptions options;
  options.allow_write_stall = true;  // asked for: do not wait for a better moment
  if (options_.run_flushes) {
    options.wait = false;
    if (const auto status = db.Flush(options); !status.ok()) return status;
    options_.run_flushes();
  }
  options.wait = true;
  return db.Flush(options);
}

Status RocksShared::Written(const rocksdb::Status& status, const std::string& path) const {
  Status written = ToWriteStatus(status, path);
  if (!written) OnFailure(written.error());
  return written;
}

void RocksShared::OnFailure(const Error& error) const {
  if (options_.on_failure) options_.on_failure(error);
}

rocksdb::ReadOptions IteratorOptions() {
  rocksdb::ReadOptions options;
  options.total_order_seek = true;
  // Decree writes no range deletions. Looking for them makes RocksDB 7.8 lose the error of a read
  // between two tables, and silently skip the rest of their level.
  options.ignore_range_deletions = true;
  return options;
}

rocksdb::Status OpenRocks(const rocksdb::Options& options, const std::string& path,
                          RocksAccess access, std::unique_ptr<rocksdb::DB>* db) {
  DECREE_CHECK(*db == nullptr);
  const auto open_into = [&](auto* out) {
    return access == RocksAccess::kReadOnly ? rocksdb::DB::OpenForReadOnly(options, path, out)
                                            : rocksdb::DB::Open(options, path, out);
  };
  const SignalBlock block;  // opening may start RocksDB's timer thread
#if ROCKSDB_MAJOR >= 11  // has no overloads for raw pointers
  rocksdb::Status status = open_into(db);
#else
  rocksdb::DB* raw = nullptr;
  rocksdb::Status status = open_into(&raw);
  db->reset(raw);
#endif
  if (status.ok() && options.paranoid_checks) status = CheckDataFiles(**db);
  if (!status.ok()) db->reset();
  return status;
}

}  // namespace decree::store

// The rows of one replica in a RocksDB of its own. The database is held by the engine, its views
// and its running background jobs together, so that each may go first.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "kv/engine/engine.h"
#include "kv/engine/rocksdb/rocks_filter.h"
#include "kv/engine/rocksdb/rocks_shared.h"
#include "kv/engine/rocksdb/rocks_sizing.h"
#include "kv/fs/background_pool.h"

namespace rocksdb {
class DB;
class Iterator;
}  // namespace rocksdb

namespace decree::store {

class FilterPass;

class RocksDatabase {
 public:
  RocksDatabase(std::string path, std::unique_ptr<rocksdb::DB> db, RocksAccess access,
                std::shared_ptr<RocksShared> shared, std::shared_ptr<RowsUse> use,
                std::shared_ptr<CurrentFilter> filter);
  ~RocksDatabase();
  RocksDatabase(const RocksDatabase&) = delete;
  RocksDatabase& operator=(const RocksDatabase&) = delete;
  rocksdb::DB& db() const { return *db_; }
  const std::string& path() const { return path_; }
  const std::shared_ptr<Files>& files() const { return shared_->files(); }
  Status Write(std::span<const RowChange> changes);
  // Call it before anything else uses a writable instance (rocks_sequence.h).
  Status LeaveSequenceZero();
  // As Write, but straight into table files if it can. They are built in the directory `staging`.
  Status Ingest(const RowTable& table, const std::string& staging);
  // Returns when everything written before the call is durable.
  Status Flush(bool for_checkpoint = false);
  // False if a compaction is queued already. Otherwise the caller must arrange for Compact.
  bool QueueCompaction() { return !compaction_queued_.exchange(true); }
  Status Compact();  // returns when it has finished; kNoSpace if its output does not fit
  // As QueueCompaction, for CollectBlobs. Also false if there are no blob files.
  bool QueueBlobCollection() { return has_blobs_ && !collection_queued_.exchange(true); }
  Status CollectBlobs();  // as Compact, but only if enough of the blob files is garbage
  // As QueueCompaction, for LiftIfIdle (rocks_last_level.h).
  bool QueueLift() { return lift_due_.exchange(false); }
  Status LiftIfIdle();
  // Call FilterStep until it fails or the pass has finished. While the pass exists, the database
  // needs compaction.
  std::shared_ptr<FilterPass> NewFilterPass();
  Status FilterStep(FilterPass& pass);
  Status Verify() const;  // as in Engine; returns when it has finished
  bool disk_full() const { return shared_->disk_full(); }
  RocksShared& shared() const { return *shared_; }
  bool opens_blob_file() const { return shared_->blob_openings().AnyIn(path_); }
  bool NeedsCompaction() const;  // or one is running
  bool HadBackgroundError() const;
  std::size_t CountDataFiles() const;
  std::uint64_t version() const;  // changes with every flush and compaction
  // Keeps this database and its present files until `reader`, a read-only instance, is closed.
  static void PinFiles(std::shared_ptr<RocksDatabase> writable, RocksDatabase& reader);
  void CancelCompaction();
  std::uint64_t bytes() const;  // of tables, blob files and unflushed rows
  // Counted, not asked of RocksDB: what its memtables take is up to chance. What it flushes by
  // itself counts until the next Flush.
  std::uint64_t unflushed_bytes() const { return written_bytes_ - flushed_bytes_; }
  // Another number after each flush and each so many bytes written.
  std::uint64_t stage() const { return flushes_ + written_bytes_ / (std::uint64_t{256} << 10); }
  Status Written(const rocksdb::Status& status) const { return shared_->Written(status, path_); }
  const std::shared_ptr<RowsUse>& use() const { return use_; }
  CurrentFilter& filter() const { return *filter_; }
  void CountStall() const { shared_->counts().CountStall(); }
  void CountBackgroundRead() const { shared_->counts().CountBackgroundRead(); }

 private:
  Status CheckNoFlushIsRetried() const;
  Status WriteTombstone(std::string_view key);
  Status HoldFirstFileInLevel0(std::string_view last_key);
  int Level0TriggerFor(bool checkpoint);  // of the flush that is about to run
  Status Rewrite(std::size_t blob_files);  // all tables, and so many of the oldest blob files
  Status Lift();
  Status RewriteUpTo(std::uint64_t last_blob_file);
  Status CompactionResult(const rocksdb::Status& status) const;

  const std::string path_;
  const RocksAccess access_;
  const std::shared_ptr<RocksShared> shared_;  // outlives db_: cache, write buffers, logger
  std::unique_ptr<rocksdb::DB> db_;
  RocksSizing sizing_{*db_};
  const std::shared_ptr<RowsUse> use_;
  const std::shared_ptr<CurrentFilter> filter_;
  std::shared_ptr<RocksDatabase> successor_;         // see PinFiles
  std::unique_ptr<rocksdb::Iterator> pinned_files_;  // of successor_
  std::atomic<std::uint64_t> written_bytes_{0};
  std::atomic<std::uint64_t> flushed_bytes_{0};
  std::atomic<std::uint64_t> flushes_{0};
  std::atomic<std::uint64_t> flushes_since_copy_{0};  // its opening or last checkpoint
  std::atomic<bool> flush_refused_{false};  // the last one, for lack of descriptors or space
  std::atomic<bool> compaction_queued_{false};
  std::atomic<bool> has_blobs_{false};  // as of the opening or the last flush
  std::atomic<bool> collection_queued_{false};
  std::atomic<bool> lift_due_{false};  // as of the opening or the last flush
  std::atomic<bool> lift_failed_{false};
  std::atomic<bool> tables_stuck_{false};  // see kFailedLiftKeepsTables
  std::mutex last_level_mutex_;        // RocksDB 7.8 does not keep a lift and an ingestion apart
  const std::shared_ptr<const void> pass_token_ = std::make_shared<char>();  // each pass holds it
  std::atomic<bool> closing_{false};
};

// The threads of a disk. Reads and compactions have their own, so that neither waits for the other
// or delays a flush.
struct EnginePools {
  std::shared_ptr<BackgroundPool> jobs;
  std::shared_ptr<BackgroundPool> reads = jobs;
  std::shared_ptr<BackgroundPool> compactions = jobs;
  // For long work, which the disk's IoScheduler paces with IoPriority::kNormal and kHigh.
  std::shared_ptr<BackgroundPool> paced = jobs;
  std::shared_ptr<BackgroundPool> repairs = jobs;
  // Paced too. Removing a large replica takes longer than a snapshot's reader waits for a chunk.
  std::shared_ptr<BackgroundPool> removals = jobs;
  std::shared_ptr<BackgroundPool> writes = jobs;  // of frozen tables, which wait for no flush
};

class RocksEngine : public Engine {
 public:
  // `staging` is a directory for checkpoints on the same file system.
  RocksEngine(std::shared_ptr<RocksDatabase> database, EnginePools pools, std::string staging);

  Status Write(RowBatch&& batch) override { return database_->Write(ChangesOf(batch)); }
  void WriteInBackground(std::shared_ptr<const RowTable> table, Done done) override;
  bool Stalled() const override;
  bool DiskFull() const override { return database_->disk_full(); }
  std::optional<double> GarbageLimit() const override;
  Result<std::optional<std::string>> Get(std::string_view key) const override;
  StoredRow TryGet(std::string_view key) const override;
  void GetInBackground(std::string key, std::function<void(StoredRow)> done) override;
  void TryGetMany(std::span<const std::string_view> keys, const KeyVisitor& visit) const override;
  std::unique_ptr<RowView> View() const override;
  std::unique_ptr<RowView> UnpinnedView() const override;
  void ReadInBackground(std::function<void(const RowView&)> job) override;
  void Compact(Done done) override;
  void SetCompactionFilter(std::shared_ptr<const CompactionFilter> filter) override {
    database_->filter().Set(std::move(filter));
  }
  void RunCompactionFilter(Done done) override;
  void SetDamageListener(DamageListener listener) override {
    database_->use()->SetDamageListener(std::move(listener));
  }
  void Verify(Done done) override;
  void Flush(Done done) override;
  void Checkpoint(SnapshotDone done) override;
  void RunInBackground(std::function<void()> job) override;
  std::uint64_t ApproximateBytes() const override;
  std::uint64_t UnflushedBytes() const override;

  const std::shared_ptr<RocksDatabase>& database() const { return database_; }

 private:
  void SubmitRead(Task read);
  void SubmitCompaction(Status (RocksDatabase::*compact)(), Done done);

  const std::shared_ptr<RocksDatabase> database_;
  const EnginePools pools_;
  const std::string staging_;
  mutable bool stalled_ = false;                        // as it was last seen
  mutable std::uint64_t looked_at_stage_ = UINT64_MAX;  // of the database
};

// Opens the rows in a directory; `create` makes an empty database of a missing or empty directory.
// kFailedRead: a table could not be read (kv/engine/failed_read.h).
Result<std::shared_ptr<RocksDatabase>> OpenRocksDatabase(
    const std::string& path, bool create, std::shared_ptr<RocksShared> shared,
    std::shared_ptr<RowsUse> use = std::make_shared<RowsUse>(),
    std::shared_ptr<CurrentFilter> filter = std::make_shared<CurrentFilter>());
// Writes nothing, holds no descriptor of its own, and is not visited by RocksDB's timer.
Result<std::shared_ptr<RocksDatabase>> OpenRocksDatabaseReadOnly(
    const std::string& path, std::shared_ptr<RocksShared> shared, std::shared_ptr<RowsUse> use);
// The same, even if tables or blob files are short or missing. Reads that need them fail.
Result<std::shared_ptr<RocksDatabase>> OpenDamagedRocksDatabase(
    const std::string& path, std::shared_ptr<RocksShared> shared);

}  // namespace decree::store

// The rows of one replica in a RocksDB of its own. The database is held by the engine, its views
// and its running background jobs together, so that each may go first.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "kv/engine/engine.h"
#include "kv/engine/rocksdb/compaction/rocks_filter.h"
#include "kv/engine/rocksdb/compaction/rocks_sizing.h"
#include "kv/engine/rocksdb/integrity/rocks_verify.h"
#include "kv/engine/rocksdb/rocks_shared.h"
#include "kv/fs/background_pool.h"

namespace rocksdb {
class DB;
class Iterator;
}  // namespace rocksdb

namespace decree::store {

class FilterPass;
class IteratorPool;

class RocksDatabase {
 public:
  RocksDatabase(std::string path, std::unique_ptr<rocksdb::DB> db, RocksAccess access,
                std::shared_ptr<RocksShared> shared, std::shared_ptr<RowsUse> use,
                std::shared_ptr<CurrentFilter> filter, std::shared_ptr<IteratorPool> iterators);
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
  Status Reclaim();  // likewise, and as in Engine
  Result<FileContents> MeasureFiles() const;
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
  Status Verify(const FileFilter& wanted = nullptr) const;  // as in Engine, but it blocks
  bool disk_full() const { return shared_->disk_full(); }
  RocksShared& shared() const { return *shared_; }
  const std::shared_ptr<RocksShared>& shared_parts() const { return shared_; }
  bool is_writable() const { return access_ == RocksAccess::kReadWrite; }
  // Nothing reads that file, but a checkpoint fails if it cannot copy it. True if it was damaged.
  bool RepairOptionsFile();
  bool opens_blob_file() const { return shared_->blob_openings().AnyIn(path_); }
  bool NeedsCompaction() const;  // or one is running
  bool FallsBehind() const;      // with its flushes and compactions
  bool HadBackgroundError() const;
  Error ClosedError() const;
  std::size_t CountDataFiles() const;
  std::uint64_t version() const;  // changes with every flush and compaction
  // Keeps this database and its present files until `reader`, a read-only instance, is closed.
  static void PinFiles(std::shared_ptr<RocksDatabase> writable, RocksDatabase& reader);
  void CancelCompaction();
  std::uint64_t bytes() const;  // of tables, blob files and unflushed rows
  std::uint64_t table_bytes() const;
  // Counted, not asked of RocksDB: what its memtables take is up to chance. What it flushes by
  // itself counts until the next Flush.
  std::uint64_t unflushed_bytes() const { return written_bytes_ - flushed_bytes_; }
  // Another number after each flush and each so many bytes written.
  std::uint64_t stage() const { return flushes_ + written_bytes_ / (std::uint64_t{256} << 10); }
  Status Written(const rocksdb::Status& status) const { return shared_->Written(status, path_); }
  const std::shared_ptr<RowsUse>& use() const { return use_; }
  CurrentFilter& filter() const { return *filter_; }
  IteratorPool& iterators() const { return *iterators_; }
  void CountStall() const { shared_->counts().CountStall(); }
  void CountBackgroundRead() const { shared_->counts().CountBackgroundRead(); }

 private:
  Status CheckNoFlushIsRetried() const;
  Status WriteTombstone(std::string_view key);
  Status HoldFirstFileInLevel0(std::string_view last_key);
  int Level0TriggerFor(bool checkpoint);   // of the flush that is about to run
  Status Rewrite(std::size_t blob_files);  // all tables, and so many of the oldest blob files
  Status VerifyBeforeRewrite(std::string_view suffix) const;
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
  const std::shared_ptr<IteratorPool> iterators_;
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
  std::mutex last_level_mutex_;  // RocksDB 7.8 does not keep a lift and an ingestion apart
  const std::shared_ptr<const void> pass_token_ = std::make_shared<char>();  // each pass holds it
  std::atomic<bool> closing_{false};
};

// These three take whatever state the manifest shows. A replica opens through rocks_opening.h.
// `create` makes an empty database of a missing or empty directory.
// kFailedRead: a table could not be read (kv/engine/failed_read.h).
Result<std::shared_ptr<RocksDatabase>> OpenRocksDatabase(
    const std::string& path, bool create, std::shared_ptr<RocksShared> shared,
    std::shared_ptr<RowsUse> use = std::make_shared<RowsUse>(),
    std::shared_ptr<CurrentFilter> filter = std::make_shared<CurrentFilter>());
// Writes nothing, holds no descriptor of its own, and is not visited by RocksDB's timer.
Result<std::shared_ptr<RocksDatabase>> OpenRocksDatabaseReadOnly(
    const std::string& path, std::shared_ptr<RocksShared> shared, std::shared_ptr<RowsUse> use);
// The same, even if tables or blob files are short or missing. Reads that need them fail. It opens
// few tables in advance.
Result<std::shared_ptr<RocksDatabase>> OpenDamagedRocksDatabase(
    const std::string& path, std::shared_ptr<RocksShared> shared);

}  // namespace decree::store

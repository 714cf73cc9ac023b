#include "kv/engine/rocksdb/database/rocks_database.h"

#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/metadata.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "kv/base/bug.h"
#include "kv/base/mark.h"
#include "kv/base/process_exit.h"
#include "kv/engine/failed_read.h"
#include "kv/engine/rocksdb/compaction/rocks_blobs.h"
#include "kv/engine/rocksdb/compaction/rocks_contents.h"
#include "kv/engine/rocksdb/compaction/rocks_filter_pass.h"
#include "kv/engine/rocksdb/compaction/rocks_last_level.h"
#include "kv/engine/rocksdb/database/rocks_ingest.h"
#include "kv/engine/rocksdb/database/rocks_recovery.h"
#include "kv/engine/rocksdb/database/rocks_sequence.h"
#include "kv/engine/rocksdb/files/rocks_files.h"
#include "kv/engine/rocksdb/integrity/rocks_verify.h"
#include "kv/engine/rocksdb/read/iterator_pool.h"
#include "kv/engine/rocksdb/rocks_statics.h"
#include "kv/engine/row_table.h"

namespace decree::store {
namespace {

constexpr std::uint64_t kFewRowsBytes = std::uint64_t{256} << 10;

std::size_t SizeOf(std::span<const RowChange> batch) {
  constexpr std::size_t kAround = 16;
  std::size_t bytes = kAround;
  for (const RowChange& row : batch) {
    bytes += kAround + row.key.size() + (row.value ? row.value->size() : 0);
  }
  return bytes;
}

std::uint64_t Property(rocksdb::DB& db, const rocksdb::Slice& name) {
  std::uint64_t value = 0;
  return db.GetIntProperty(name, &value) ? value : 0;
}

// Moves, backups and restarts flush early. RocksDB counts the tables of level 0, so a few such
// flushes would make it rewrite all of level 1. Before a flush that may reach the count, this
// merges the newest tables if that costs less than a quarter of the rewrite. They must be adjacent
// in age, to keep the order of level 0.
void MergeSmallTables(rocksdb::DB& db, RocksShared& shared, RowsUse& use) {
  constexpr std::uint64_t kMaxBytes = std::uint64_t{4} << 20;  // the flush waits for the merge
  rocksdb::ColumnFamilyMetaData tables;
  db.GetColumnFamilyMetaData(&tables);
  const auto next = std::ssize(tables.levels.at(0).files) + 1;
  if (next != RocksSizing::kLevel0Tables && next != RocksSizing::kDeferredLevel0Tables) return;
  const std::uint64_t limit = std::min(kMaxBytes, tables.levels.at(1).size / 4);
  std::vector<std::string> names;
  std::uint64_t bytes = 0;
  for (const rocksdb::SstFileMetaData& table : tables.levels.at(0).files) {  // newest first
    if (names.size() >= 2 && table.size > bytes) break;  // not worth rewriting for a few rows
    bytes += table.size;
    if (bytes > limit || table.being_compacted) break;
    names.push_back(table.name);
  }
  if (names.size() < 2) return;
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // that of the database
  std::optional<PacedScope> paced;
  if (!IsPaced()) paced.emplace(shared.scheduler(), [&shared] { return shared.FlushPriority(); });
  // A refusal changes nothing. An I/O error stops the database, and the flush reports it.
  ReportIfUnreadable(use, db.CompactFiles(options, names, /*output_level=*/0), db.GetName());
}

int CountWaitingLevel0Tables(rocksdb::DB& db) {
  rocksdb::ColumnFamilyMetaData tables;
  db.GetColumnFamilyMetaData(&tables);
  return static_cast<int>(std::ranges::count(tables.levels.at(0).files, false,
                                             &rocksdb::SstFileMetaData::being_compacted));
}

// A manual compaction would wait for them forever, on the disk's only thread for such work.
Error TablesStuck(const RocksDatabase& database) {
  return {Errc::kBusy, database.path() + ": cannot compact until the database has been reopened; " +
                           "wait until it is idle, or restart the node"};
}

// An idle replica would otherwise hear of a failed compaction only with its next write.
class CompactionDamage : public rocksdb::EventListener {
 public:
  explicit CompactionDamage(std::shared_ptr<RowsUse> use) : use_(std::move(use)) {}

  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& job) override {
    ReportIfUnreadable(*use_, WithBlobFileName(job.status, db->GetName()), db->GetName());
  }

 private:
  const std::shared_ptr<RowsUse> use_;
};

class IteratorRelease : public rocksdb::EventListener {
 public:
  explicit IteratorRelease(std::shared_ptr<IteratorPool> pool) : pool_(std::move(pool)) {}

  void OnFlushCompleted(rocksdb::DB* /*db*/, const rocksdb::FlushJobInfo& /*job*/) override {
    pool_->Clear();
  }
  void OnCompactionCompleted(rocksdb::DB* /*db*/,
                             const rocksdb::CompactionJobInfo& /*job*/) override {
    pool_->Clear();
  }

 private:
  const std::shared_ptr<IteratorPool> pool_;
};

Result<std::shared_ptr<RocksDatabase>> OpenInstance(const std::string& path,
                                                    rocksdb::Options options, RocksAccess access,
                                                    std::shared_ptr<RocksShared> shared,
                                                    std::shared_ptr<RowsUse> use,
                                                    std::shared_ptr<CurrentFilter> filter) {
  options.compaction_filter_factory = NewFilterFactory(filter);
  options.listeners.push_back(std::make_shared<CompactionDamage>(use));
  auto iterators = std::make_shared<IteratorPool>(shared->idle_iterators());
  options.listeners.push_back(std::make_shared<IteratorRelease>(iterators));
  if (options.paranoid_checks)  // otherwise it is only looked at, and never compacted
    options.max_bytes_for_level_base = RocksSizing::Level1BytesAtOpen(*options.env, path);
  // A large database starts with small memtables, which the replay of its log fills to the brim.
  if (options.max_bytes_for_level_base > RocksSizing::kLevel1Bytes) {
    options.memtable_prefix_bloom_size_ratio *= RocksSizing::kLevel0Tables;
  }
  options.level0_file_num_compaction_trigger = RocksSizing::kCopiedLevel0Tables;
  std::unique_ptr<rocksdb::DB> db;
  if (const auto status = OpenRocks(options, path, access, &db); !status.ok()) {
    const Error error = RocksError(status, path);
    return IsFailedTableRead(status) ? AsFailedRead(error) : error;
  }
  auto database =
      std::make_shared<RocksDatabase>(path, std::move(db), access, std::move(shared),
                                      std::move(use), std::move(filter), std::move(iterators));
  if (access == RocksAccess::kReadOnly) return database;
  if (Status raised = database->LeaveSequenceZero(); !raised) return raised.error();
  return database;
}

}  // namespace

RocksDatabase::RocksDatabase(std::string path, std::unique_ptr<rocksdb::DB> db, RocksAccess access,
                             std::shared_ptr<RocksShared> shared, std::shared_ptr<RowsUse> use,
                             std::shared_ptr<CurrentFilter> filter,
                             std::shared_ptr<IteratorPool> iterators)
    : path_(std::move(path)),
      access_(access),
      shared_(std::move(shared)),
      db_(std::move(db)),
      use_(std::move(use)),
      filter_(std::move(filter)),
      iterators_(std::move(iterators)),
      has_blobs_(Property(*db_, rocksdb::DB::Properties::kNumBlobFiles) > 0) {
  lift_due_ = shared_->has_threads() && IsLiftDue(*db_);
  use_->DatabaseOpened();
  shared_->OnDatabaseOpened();
  shared_->counts().LookAt(*db_);
}

RocksDatabase::~RocksDatabase() {
  const rocksdb::DB* const closed = db_.get();
  iterators_->Clear();
  EndErrorRecovery(*db_);
  CloseRocks(std::move(db_));
  shared_->counts().Forget(closed);
  if (access_ == RocksAccess::kReadWrite) shared_->counts().ForgetRefusedFlush(path_);
  pinned_files_.reset();
  successor_.reset();
  shared_->OnDatabaseClosed();
  use_->DatabaseClosed();
}

Error RocksDatabase::ClosedError() const {
  return Error(Errc::kCancelled, path_ + ": the database is closed");
}

// Where RocksDB by itself would begin to delay writes. It must not: a delayed write would hold the
// worker, and with it every shard of that worker (RocksShared::RowOptions).
bool RocksDatabase::FallsBehind() const {
  rocksdb::DB& db = *db_;
  constexpr std::uint64_t kManyTables = 20;    // of level 0: each is looked at by every read
  constexpr std::uint64_t kManyMemtables = 4;  // that wait to be flushed
  constexpr std::uint64_t kMuchToCompact = std::uint64_t{64} << 30;
  using Properties = rocksdb::DB::Properties;
  std::string tables;
  const bool many_tables = db.GetProperty(Properties::kNumFilesAtLevelPrefix + "0", &tables) &&
                           std::strtoull(tables.c_str(), nullptr, 10) >= kManyTables;
  return many_tables || Property(db, Properties::kNumImmutableMemTable) >= kManyMemtables ||
         Property(db, Properties::kEstimatePendingCompactionBytes) >= kMuchToCompact;
}

Status RocksDatabase::Write(std::span<const RowChange> changes) {
  rocksdb::WriteBatch writes(SizeOf(changes));
  for (const RowChange& write : changes) {
    const rocksdb::Status status = write.value ? writes.Put(Slice(write.key), Slice(*write.value))
                                               : writes.Delete(Slice(write.key));
    if (!status.ok()) return RocksError(status, path_);
  }
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  const rocksdb::Status written = db_->Write(options, &writes);
  constexpr std::uint64_t kRowOverhead = 64;  // in a memtable, roughly
  written_bytes_ += writes.GetDataSize() + changes.size() * kRowOverhead;
  return Written(written);
}

Status RocksDatabase::WriteTombstone(std::string_view key) {
  const RowChange absent{key, std::nullopt};
  return Write({&absent, 1});
}

// Stored rows get the new number at once, and not with the next write, which may never come. If
// that flush is refused, the number in memory protects them, and the next opening tries again.
Status RocksDatabase::LeaveSequenceZero() {
  if (!IsAtSequenceZero(*db_) || DECREE_BUG(SEQUENCE_STAYS_ZERO)) return {};
  Status raised = WriteTombstone(kUnusedRowKey);
  if (!raised || CountDataFiles() == 0 || disk_full()) return raised;
  raised = Flush();
  return !raised && raised.error() == Errc::kBusy ? Status() : raised;
}

// An ingested file goes to the last level above the keys in its range, so a tombstone for its last
// key is enough. That must not delete a row, because it is durable before the file is.
Status RocksDatabase::HoldFirstFileInLevel0(std::string_view last_key) {
  if (CountDataFiles() > 0 || DECREE_BUG(SEQUENCE_STAYS_ZERO)) return {};
  std::string value;
  return db_->Get({}, Slice(last_key), &value).IsNotFound() ? WriteTombstone(last_key) : Status();
}

Status RocksDatabase::Ingest(const RowTable& table, const std::string& staging) {
  const std::vector<RowChange> rows = table.Changes();
  // RocksDB 7.8 does not keep a filter's pass apart from an ingestion. A flush can wait for space.
  if (filter_->Get() || disk_full() || !CanIngest(rows)) return Write(rows);
  if (Status held = HoldFirstFileInLevel0(rows.back().key); !held) return held;
  // The files are durable at once, so all earlier rows must be, and so must the sequence number.
  DECREE_CHECK(!IsAtSequenceZero(*db_) || DECREE_BUG(SEQUENCE_STAYS_ZERO));
  Status status = unflushed_bytes() > 0 ? Flush() : Status();
  if (status) {
    // A lift may wait for the compactions of other replicas, and this thread serves all flushes.
    const std::unique_lock lock(last_level_mutex_, std::try_to_lock);
    if (!lock) return Write(rows);
    const auto report = [this](const rocksdb::Status& read) {
      ReportIfUnreadable(*use_, read, path_);
    };
    status = Written(IngestRows(*db_, *shared_, rows, table.arrived_sorted(), staging, report));
  }
  if (!status) {
    // A memtable needs no descriptor and reads no damaged table.
    const bool disk_failed = status.error() == Errc::kIo || status.error() == Errc::kNoSpace;
    return disk_failed ? status : Write(rows);
  }
  SOMETIMES(table_ingested);
  written_bytes_ += table.live_bytes();  // the next Flush fits the levels to this size
  return {};
}

int RocksDatabase::Level0TriggerFor(bool checkpoint) {
  constexpr std::uint64_t kFlushesOfASplit = 2;  // between its checkpoint and its filter
  constexpr std::uint64_t kMaxLargeTables = 8;   // a few more would make all compactions urgent
  // A smaller database is compacted in a moment.
  const bool may_wait = bytes() > RocksSizing::kLevel1Bytes &&
                        shared_->counts().most_large_level0_tables() < kMaxLargeTables;
  if (checkpoint) flushes_since_copy_ = 0;
  const bool copied =
      checkpoint || (flushes_since_copy_++ < kFlushesOfASplit && unflushed_bytes() < bytes() / 16);
  // The filter's own pass merges level 0.
  if (may_wait && (copied || (filter_->Get() && unflushed_bytes() < bytes() / 4)))
    return RocksSizing::kCopiedLevel0Tables;
  // Flushes of a few rows follow moves too, such as when the idle database closes.
  const bool early = checkpoint || unflushed_bytes() < std::min(bytes() / 64, kFewRowsBytes);
  if (early) return RocksSizing::kDeferredLevel0Tables;
  // A flush without rows is asked for by work that waits for the compaction.
  if (unflushed_bytes() == 0) return RocksSizing::kLevel0Tables;
  return shared_->compaction_stagger().TriggerForFlush(CountWaitingLevel0Tables(*db_) + 1);
}

// RocksDB retries a refused flush. In version 11 that retry waits for all other flush requests, so
// repeating ours would postpone it forever. Before 9.5, a lift meanwhile can fail an assertion.
Status RocksDatabase::CheckNoFlushIsRetried() const {
  if (!flush_refused_ || Property(*db_, rocksdb::DB::Properties::kNumImmutableMemTable) == 0)
    return {};
  return Error(Errc::kBusy, path_ + ": a flush is waiting for descriptors, memory or space");
}

Status RocksDatabase::Flush(bool for_checkpoint) {
  if (lift_failed_) return Error(Errc::kIo, path_ + ": a write to the manifest has failed");
  if (Status idle = CheckNoFlushIsRetried(); !idle) return idle;
  const int trigger = Level0TriggerFor(for_checkpoint);
  if (unflushed_bytes() > 0 && !disk_full()) {
    MergeSmallTables(*db_, *shared_, *use_);
    if (Status raised = Written(sizing_.RaiseTrigger(trigger)); !raised) return raised;
  }
  const std::uint64_t before = written_bytes_;
  Status flushed = Written(shared_->Flush(*db_));
  flush_refused_ = !flushed && flushed.error() == Errc::kBusy;
  const std::uint64_t earlier = flushed ? flushed_bytes_.exchange(before) : before;
  // RocksDB blocks writes while it stores new options, which a full disk could hold up.
  if (earlier < before && !disk_full()) {
    flushed = Written(sizing_.OnFlushed(before - earlier));
    if (flushed) flushed = Written(sizing_.LowerTrigger(trigger));
  }
  has_blobs_ = Property(*db_, rocksdb::DB::Properties::kNumBlobFiles) > 0;
  lift_due_ = shared_->has_threads() && IsLiftDue(*db_);
  ++flushes_;
  return flushed;
}

std::uint64_t RocksDatabase::table_bytes() const {
  return Property(*db_, rocksdb::DB::Properties::kLiveSstFilesSize);
}

std::uint64_t RocksDatabase::bytes() const { return LiveFileBytes(*db_) + unflushed_bytes(); }

// In this order, because a compaction counts as running before it stops being pending.
bool RocksDatabase::NeedsCompaction() const {
  using Properties = rocksdb::DB::Properties;
  return Property(*db_, Properties::kCompactionPending) > 0 ||
         Property(*db_, Properties::kNumRunningCompactions) > 0 || pass_token_.use_count() > 1;
}

Status RocksDatabase::Verify(const FileFilter& wanted) const {
  const rocksdb::Status status = VerifyDataFiles(*db_, wanted);
  if (status.ok()) return {};
  const Error error = RocksError(status, path_);
  use_->OnReadError(error);
  return error;
}

bool RocksDatabase::RepairOptionsFile() {
  std::vector<rocksdb::LiveFileStorageInfo> files;
  if (!db_->GetLiveFilesStorageInfo({.wal_size_for_flush = UINT64_MAX}, &files).ok()) return false;
  const auto options =
      std::ranges::find(files, rocksdb::kOptionsFile, &rocksdb::LiveFileStorageInfo::file_type);
  if (options == files.end()) return false;
  std::uint64_t bytes = 0;
  const auto sized = db_->GetEnv()->GetFileSize(path_ + "/" + options->relative_filename, &bytes);
  const bool damaged = sized.ok() ? bytes < options->size : !IsTransient(sized);
  return damaged && !disk_full() && Written(sizing_.StoreOptions());
}

bool RocksDatabase::HadBackgroundError() const {
  return Property(*db_, rocksdb::DB::Properties::kBackgroundErrors) > 0;
}

std::size_t RocksDatabase::CountDataFiles() const {
  rocksdb::ColumnFamilyMetaData metadata;
  db_->GetColumnFamilyMetaData(&metadata);
  return metadata.file_count + metadata.blob_file_count;
}

std::uint64_t RocksDatabase::version() const {
  return Property(*db_, rocksdb::DB::Properties::kCurrentSuperVersionNumber);
}

// RocksDB deletes no file that an iterator could read. A view would do too, but releasing its
// snapshot starts a compaction.
void RocksDatabase::PinFiles(std::shared_ptr<RocksDatabase> writable, RocksDatabase& reader) {
  DECREE_CHECK(!reader.pinned_files_ && writable->path_ == reader.path_);
  reader.pinned_files_.reset(writable->db_->NewIterator(IteratorOptions()));
  reader.successor_ = std::move(writable);
}

Status RocksDatabase::Compact() {
  compaction_queued_ = false;
  return Rewrite(SIZE_MAX);
}

// Merging the tables shows which blobs are garbage, and removes the blob files that hold nothing
// else. A full disk has no room for a second attempt.
Status RocksDatabase::Reclaim() {
  if (Status intact = VerifyBeforeRewrite(".sst"); !intact) return intact;
  if (has_blobs_ && !disk_full()) {
    Status merged = Rewrite(0);
    if (!merged || !HasMuchBlobGarbage(*db_)) return merged;
  }
  Status intact = has_blobs_ ? VerifyBeforeRewrite(".blob") : Status();
  return intact ? Rewrite(SIZE_MAX) : intact;
}

// A compaction that meets damage stops the database, and with it the writes of all other keys.
Status RocksDatabase::VerifyBeforeRewrite(std::string_view suffix) const {
  const PacedScope paced(shared_->scheduler(), [this] { return shared_->CompactionPriority(); });
  return Verify([&](std::string_view name) { return !closing_ && name.ends_with(suffix); });
}

Result<FileContents> RocksDatabase::MeasureFiles() const {
  FileContents contents;
  const rocksdb::Status status = ReadFileContents(*db_, &contents);
  if (status.ok()) return contents;
  ReportIfUnreadable(*use_, status, path_);
  return RocksError(status, path_);
}

// On a full disk it would fail again after each flush. Deletes lead to Compact there.
Status RocksDatabase::CollectBlobs() {
  collection_queued_ = false;
  const std::size_t files = disk_full() ? 0 : CountBlobFilesToCollect(*db_);
  return files > 0 ? Rewrite(files) : Status();
}

// Otherwise the next flush asks again.
Status RocksDatabase::LiftIfIdle() { return NeedsCompaction() || disk_full() ? Status() : Lift(); }

Status RocksDatabase::Lift() {
  const std::lock_guard lock(last_level_mutex_);
  if (closing_) return ClosedError();
  if (Status idle = CheckNoFlushIsRetried(); !idle) return idle;
  if (tables_stuck_) return TablesStuck(*this);
  Status lifted = CompactionResult(LiftLastLevel(*db_, closing_));
  if (kFailedLiftKeepsTables && !lifted && lifted.error() == Errc::kBusy) tables_stuck_ = true;
  // RocksDB goes on after this write to its manifest has failed, but the disk must not (P8).
  if (!lifted && lifted.error() == Errc::kIo) {
    lift_failed_ = true;
    shared_->OnFailure(lifted.error());
  }
  return lifted;
}

Status RocksDatabase::Rewrite(std::size_t blob_files) {
  if (Status lifted = Lift(); !lifted) return lifted;
  if (Status flushed = Flush(); !flushed) return flushed;
  // Drawing on the reserve stops writes. But each group rewrites the tables, so it cannot be tiny.
  const std::uint64_t spare = std::max({shared_->spare_bytes(), 4 * table_bytes(), bytes() / 16});
  for (const std::uint64_t last_file : GroupBlobFiles(BlobFilesOf(*db_), blob_files, spare)) {
    if (Status rewritten = RewriteUpTo(last_file); !rewritten) return rewritten;
  }
  return {};
}

// Without space it leaves the database as it was. Any other error stops the database as one of an
// automatic compaction does: the next write reports it.
Status RocksDatabase::RewriteUpTo(std::uint64_t last_blob_file) {
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  options.allow_write_stall = true;
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  options.blob_garbage_collection_policy = rocksdb::BlobGarbageCollectionPolicy::kForce;
  options.blob_garbage_collection_age_cutoff = BlobAgeCutoff(BlobFilesOf(*db_), last_blob_file);
  options.canceled = &closing_;
  return CompactionResult(db_->CompactRange(options, nullptr, nullptr));
}

// In RocksDB 7.8, only a shutdown ends CompactFiles.
void RocksDatabase::CancelCompaction() {
  closing_ = true;
  if (HasMaintenanceEnded()) return;  // a shutdown needs RocksDB's static timer
  if (pass_token_.use_count() > 1) rocksdb::CancelAllBackgroundWork(db_.get(), /*wait=*/false);
}

std::shared_ptr<FilterPass> RocksDatabase::NewFilterPass() {
  return {new FilterPass, [token = pass_token_](FilterPass* pass) { delete pass; }};
}

Status RocksDatabase::FilterStep(FilterPass& pass) {
  constexpr auto kConflictPause = std::chrono::milliseconds(20);
  if (closing_) return ClosedError();
  if (tables_stuck_) return TablesStuck(*this);
  const rocksdb::Status step = [&] {
    const PacedScope paced(shared_->scheduler(), [this] { return shared_->CompactionPriority(); });
    return pass.Step(*db_);
  }();
  if (step.IsAborted()) {
    std::this_thread::sleep_for(kConflictPause);
    return {};
  }
  shared_->counts().LookAt(*db_);
  const auto has_garbage = [](const auto& file) { return file.garbage_blob_bytes > 0; };
  if (pass.finished() && std::ranges::any_of(BlobFilesOf(*db_), has_garbage))
    return Rewrite(SIZE_MAX);
  return CompactionResult(step);
}

Status RocksDatabase::CompactionResult(const rocksdb::Status& status) const {
  if (closing_) return ClosedError();
  // No listener hears of CompactFiles.
  iterators_->Clear();
  ReportIfUnreadable(*use_, status, path_);
  if (IsTableWithoutSpace(status)) {
    return Error(Errc::kNoSpace, path_ + ": compaction needs free space for the remaining keys");
  }
  // RocksDB does not name a damaged blob file, and another thread has read it.
  if (status.IsCorruption() && has_blobs_) {
    Status blobs = VerifyBeforeRewrite(".blob");
    if (!blobs && blobs.error() == Errc::kCorruption) return blobs;
  }
  return ToWriteStatus(status, path_);
}

Result<std::shared_ptr<RocksDatabase>> OpenRocksDatabase(const std::string& path, bool create,
                                                         std::shared_ptr<RocksShared> shared,
                                                         std::shared_ptr<RowsUse> use,
                                                         std::shared_ptr<CurrentFilter> filter) {
  rocksdb::Options options = shared->RowOptions();
  options.create_if_missing = create;
  return OpenInstance(path, options, RocksAccess::kReadWrite, std::move(shared), std::move(use),
                      std::move(filter));
}

Result<std::shared_ptr<RocksDatabase>> OpenRocksDatabaseReadOnly(
    const std::string& path, std::shared_ptr<RocksShared> shared, std::shared_ptr<RowsUse> use) {
  const rocksdb::Options options = shared->ReadOnlyRowOptions();
  return OpenInstance(path, options, RocksAccess::kReadOnly, std::move(shared), std::move(use),
                      std::make_shared<CurrentFilter>());
}

Result<std::shared_ptr<RocksDatabase>> OpenDamagedRocksDatabase(
    const std::string& path, std::shared_ptr<RocksShared> shared) {
  rocksdb::Options options = shared->ReadOnlyRowOptions();
  options.paranoid_checks = false;
  options.max_open_files = 20;  // the minimum
  return OpenInstance(path, options, RocksAccess::kReadOnly, std::move(shared),
                      std::make_shared<RowsUse>(), std::make_shared<CurrentFilter>());
}

}  // namespace decree::store

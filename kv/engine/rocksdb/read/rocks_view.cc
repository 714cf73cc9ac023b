#include "kv/engine/rocksdb/read/rocks_view.h"

#include <rocksdb/db.h>
#include <rocksdb/iterator.h>
#include <rocksdb/snapshot.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <array>
#include <functional>
#include <set>
#include <string>
#include <utility>

#include "decree/types.h"
#include "kv/base/check.h"
#include "kv/engine/rocksdb/compaction/rocks_blobs.h"
#include "kv/engine/rocksdb/database/rocks_engine.h"
#include "kv/engine/rocksdb/files/nonblocking_files.h"
#include "kv/engine/rocksdb/read/iterator_pool.h"

namespace decree::store {
namespace {

// One read for 256 KiB instead of one for each block of 4 KiB.
constexpr std::size_t kReadAhead = std::size_t{256} << 10;
// The most deleted or replaced rows that one step of a non-blocking cursor passes.
constexpr std::uint64_t kMaxSkippedRows = 256;

// A non-blocking read reports every failure as kBusy. If it was a real one, the blocking read that
// follows reports it.
Error ReadError(const rocksdb::Status& status, const RocksDatabase& database, ReadMode mode) {
  if (mode == ReadMode::kNonBlocking) return Errc::kBusy;
  Error error = RocksError(WithBlobFileName(status, database.path()), database.path());
  database.use()->OnReadError(error);
  return error;
}

StoredRow GetRow(const RocksDatabase& database, const rocksdb::ReadOptions& options,
                 std::string_view key, ReadMode mode) {
  if (mode == ReadMode::kNonBlocking && database.opens_blob_file()) return Errc::kBusy;
  const NonBlockingScope scope(mode == ReadMode::kNonBlocking);
  std::string value;
  const rocksdb::Status status = database.db().Get(options, Slice(key), &value);
  if (scope.refused()) return Errc::kBusy;
  if (status.IsNotFound()) return std::optional<std::string>();
  if (!status.ok()) return ReadError(status, database, mode);
  return std::optional<std::string>(std::move(value));
}

// A table's properties lack its file name, but these two identify it.
using TableId = std::pair<std::string, std::uint64_t>;
using TableIds = std::set<TableId>;

TableId IdOf(const rocksdb::TableProperties& table) {
  return {table.db_session_id, table.orig_file_number};
}

// Pins one moment of the database for a view and its cursors.
class PinnedMoment {
 public:
  PinnedMoment(std::shared_ptr<RocksDatabase> database, bool pinned,
               std::shared_ptr<const TableIds> skipped)
      : database_(std::move(database)),
        skipped_(std::move(skipped)),
        snapshot_(pinned ? database_->db().GetSnapshot() : nullptr) {
    DECREE_CHECK(snapshot_ == nullptr || snapshot_->GetSequenceNumber() > 0);  // rocks_sequence.h
  }
  ~PinnedMoment() {
    if (snapshot_ != nullptr) database_->db().ReleaseSnapshot(snapshot_);
  }
  PinnedMoment(const PinnedMoment&) = delete;
  PinnedMoment& operator=(const PinnedMoment&) = delete;
  const RocksDatabase& database() const { return *database_; }
  bool shows_latest_rows() const { return snapshot_ == nullptr && !skipped_; }
  rocksdb::ReadOptions options() const {
    rocksdb::ReadOptions options = IteratorOptions();
    options.snapshot = snapshot_;
#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 1109  // keeps only a pointer to the function
    if (skipped_) options.table_filter = &table_filter_;
#else
    if (skipped_) options.table_filter = table_filter_;
#endif
    return options;
  }

 private:
  const std::shared_ptr<RocksDatabase> database_;
  const std::shared_ptr<const TableIds> skipped_;  // by cursors; may be null
  const rocksdb::Snapshot* const snapshot_;
  const std::function<bool(const rocksdb::TableProperties&)> table_filter_ =
      [this](const rocksdb::TableProperties& table) { return !skipped_->contains(IdOf(table)); };
};

// The greatest key below `key`, of those that PrefixRange::defers_values allows.
std::string RowKeyBelow(std::string key) {
  constexpr std::size_t kMaxRowKeyBytes = 2 * kMaxKeyBytes;
  DECREE_CHECK(!key.empty() && key.size() <= kMaxRowKeyBytes);
  const auto last = static_cast<unsigned char>(key.back());
  key.pop_back();
  if (last == 0) return key;
  key.push_back(static_cast<char>(last - 1));
  key.resize(kMaxRowKeyBytes, '\xff');
  return key;
}

class RocksCursor : public RowCursor {
 public:
  RocksCursor(std::shared_ptr<const PinnedMoment> moment, const PrefixRange& range,
              std::size_t read_ahead)
      : moment_(std::move(moment)),
        mode_(range.mode),
        reverse_(range.reverse),
        defers_values_(range.defers_values),
        // These determine all options of the iterator.
        pooled_(moment_->shows_latest_rows() && non_blocking() && !reverse_ && range.fill_cache &&
                read_ahead == 0 && !range.until.empty()),
        bounded_(pooled_ ? moment_->database().iterators().Take()
                         : std::make_unique<BoundedIterator>()) {
    if (reverse_) bounded_->start = range.prefix;
    bounded_->end = range.until;
    if (range.until.empty()) bounded_->end = PrefixEnd(range.prefix);
    bounded_->start_slice = bounded_->start;
    bounded_->end_slice = bounded_->end;
    const NonBlockingScope scope(non_blocking());  // an iterator opens the tables of level 0
    if (!RefreshIterator()) NewIterator(range.fill_cache, read_ahead);
    iterator_ = bounded_->iterator.get();
    refused_ = scope.refused();
  }
  // A failure may stay in an iterator, and so does its last value.
  ~RocksCursor() override {
    constexpr std::size_t kMaxKeptBytes = std::size_t{16} << 10;
    if (!pooled_ || refused_ || !iterator_->status().ok()) return;
    if (iterator_->Valid() && iterator_->value().size() > kMaxKeptBytes) return;
    moment_->database().iterators().Return(std::move(bounded_));
  }
  RocksCursor(const RocksCursor&) = delete;
  RocksCursor& operator=(const RocksCursor&) = delete;
  void Seek(std::string_view key) override {
    Move([&] { reverse_ ? SeekBelow(key) : iterator_->Seek(Slice(key)); });
    if (reverse_ && deferred_bytes_ != 0 && deferred_key_ == key) Next();
  }
  bool Valid() const override { return !refused_ && (deferred_bytes_ != 0 || iterator_->Valid()); }
  void Next() override {
    if (deferred_bytes_ == 0)
      return Move([this] { reverse_ ? iterator_->Prev() : iterator_->Next(); });
    Move([this] { SeekFrom(reverse_ ? RowKeyBelow(deferred_key_) : deferred_key_ + '\0'); });
  }
  std::string_view key() const override {
    return deferred_key_.empty() ? iterator_->key().ToStringView() : deferred_key_;
  }
  std::string_view value() const override {
    return deferred_bytes_ == 0 ? iterator_->value().ToStringView() : std::string_view();
  }
  std::size_t deferred_bytes() const override { return deferred_bytes_; }
  Status LoadValue() override {
    if (std::exchange(deferred_bytes_, 0) == 0) return {};
    Run([this] { SeekFrom(deferred_key_); });
    if (Valid() && iterator_->key() == Slice(deferred_key_)) return {};
    if (const Status read = status(); !read) return read;
    return ReadError(rocksdb::Status::IOError("a row was not found again"), moment_->database(),
                     mode_);
  }
  Status status() const override {
    if (refused_) return Errc::kBusy;
    const rocksdb::Status status = iterator_->status();
    if (status.ok() || deferred_bytes_ != 0) return {};
    return ReadError(status, moment_->database(), mode_);
  }
  bool StoppedAtTombstones() const override {
    return !refused_ && iterator_->status().IsIncomplete();
  }

 private:
  bool non_blocking() const { return mode_ == ReadMode::kNonBlocking; }
  bool RefreshIterator() {
    if (!bounded_->iterator) return false;
    if (!moment_->database().is_writable()) return true;
    return bounded_->iterator->Refresh().ok();
  }
  void NewIterator(bool fill_cache, std::size_t read_ahead) {
    rocksdb::ReadOptions options = moment_->options();
    options.readahead_size = read_ahead;
    options.fill_cache = fill_cache;
    if (!bounded_->start.empty()) options.iterate_lower_bound = &bounded_->start_slice;
    if (!bounded_->end.empty()) options.iterate_upper_bound = &bounded_->end_slice;
    if (non_blocking()) options.max_skippable_internal_keys = kMaxSkippedRows;
    bounded_->iterator.reset(moment_->database().db().NewIterator(options));
  }
  template <class Step>
  void Run(const Step& step) {
    refused_ = refused_ || (non_blocking() && moment_->database().opens_blob_file());
    if (refused_) return;
    const NonBlockingScope scope(non_blocking());
    step();
    refused_ = scope.refused();
  }
  template <class Step>
  void Move(const Step& step) {
    const BlobDeferral deferral(defers_values_);
    Run(step);
    deferred_key_.clear();
    deferred_bytes_ = deferral.bytes();
    if (deferred_bytes_ == 0) return;
    const rocksdb::Status named =
        iterator_->GetProperty("rocksdb.iterator.internal-key", &deferred_key_);
    DECREE_CHECK(named.ok() && !deferred_key_.empty() && !iterator_->Valid());
  }
  // To the row with that key, or else the next one in the cursor's direction.
  void SeekFrom(const std::string& key) {
    reverse_ ? iterator_->SeekForPrev(key) : iterator_->Seek(key);
  }
  void SeekBelow(std::string_view key) {
    iterator_->SeekForPrev(Slice(key));
    if (iterator_->Valid() && iterator_->key() == Slice(key)) iterator_->Prev();
  }

  const std::shared_ptr<const PinnedMoment> moment_;
  const ReadMode mode_;
  const bool reverse_;
  const bool defers_values_;
  const bool pooled_;
  std::unique_ptr<BoundedIterator> bounded_;
  rocksdb::Iterator* iterator_ = nullptr;  // that of bounded_
  bool refused_ = false;            // a read would have blocked, so the position means nothing
  std::string deferred_key_;        // of the row, if its value is or was deferred; else empty
  std::size_t deferred_bytes_ = 0;  // unless it is 0, the iterator has failed at that row
};

class RocksView : public RowView {
 public:
  RocksView(std::shared_ptr<RocksDatabase> database, bool pinned,
            std::shared_ptr<const TableIds> skipped = nullptr)
      : moment_(std::make_shared<PinnedMoment>(std::move(database), pinned, std::move(skipped))) {}
  StoredRow Get(std::string_view key) const override {
    return GetRow(moment_->database(), moment_->options(), key, ReadMode::kBlocking);
  }
  StoredRow TryGet(std::string_view key) const override {
    return GetRow(moment_->database(), moment_->options(), key, ReadMode::kNonBlocking);
  }
  std::unique_ptr<RowCursor> NewCursor() const override { return NewPrefixCursor({}); }
  std::unique_ptr<RowCursor> NewLongCursor() const override {
    return std::make_unique<RocksCursor>(moment_, PrefixRange{}, kReadAhead);
  }
  std::unique_ptr<RowCursor> NewPrefixCursor(const PrefixRange& range) const override {
    return std::make_unique<RocksCursor>(moment_, range, 0);
  }

 private:
  const std::shared_ptr<const PinnedMoment> moment_;
};

}  // namespace

StoredRow GetRocksRow(const RocksDatabase& database, std::string_view key, ReadMode mode) {
  rocksdb::ReadOptions options;
  options.ignore_range_deletions = true;  // Decree writes none
  return GetRow(database, options, key, mode);
}

void TryGetRocksRows(const RocksDatabase& database, std::span<const std::string_view> keys,
                     const Engine::KeyVisitor& visit) {
  constexpr std::size_t kKeysAtOnce = 32;  // as in RocksDB; it bounds the values in memory
  rocksdb::ReadOptions options;
  options.ignore_range_deletions = true;
  for (std::size_t first = 0; first < keys.size(); first += kKeysAtOnce) {
    if (database.opens_blob_file()) return;
    const std::size_t count = std::min(kKeysAtOnce, keys.size() - first);
    std::array<rocksdb::Slice, kKeysAtOnce> slices;
    std::array<rocksdb::PinnableSlice, kKeysAtOnce> values;
    std::array<rocksdb::Status, kKeysAtOnce> statuses;
    for (std::size_t i = 0; i < count; ++i) slices[i] = Slice(keys[first + i]);
    const NonBlockingScope scope(true);
    database.db().MultiGet(options, database.db().DefaultColumnFamily(), count, slices.data(),
                           values.data(), statuses.data());
    // Before RocksDB 9.2, one key's failure can leave another with a blob's index for a value.
    const auto is_answer = [](const rocksdb::Status& one) { return one.ok() || one.IsNotFound(); };
    if (scope.refused() || !std::ranges::all_of(statuses, is_answer)) continue;
    for (std::size_t i = 0; i < count; ++i) {
      if (statuses[i].ok()) visit(first + i, values[i].ToStringView());
      if (statuses[i].IsNotFound()) visit(first + i, std::nullopt);
    }
  }
}

std::unique_ptr<RowView> NewRocksView(std::shared_ptr<RocksDatabase> database, bool pinned) {
  return std::make_unique<RocksView>(std::move(database), pinned);
}

Result<std::unique_ptr<RowView>> NewViewOfIntactTables(std::shared_ptr<RocksDatabase> database) {
  std::vector<rocksdb::LiveFileMetaData> tables;
  database->db().GetLiveFilesMetaData(&tables);
  auto damaged = std::make_shared<TableIds>();
  for (const rocksdb::LiveFileMetaData& table : tables) {
    rocksdb::SstFileReader reader(database->db().GetOptions());
    const rocksdb::Status opened = reader.Open(table.db_path + table.name);
    const Status verified =
        ToStatus(opened.ok() ? reader.VerifyChecksum() : opened, database->path());
    if (!verified && verified.error() != Errc::kCorruption) return verified.error();
    if (!verified && opened.ok()) damaged->insert(IdOf(*reader.GetTableProperties()));
  }
  if (damaged->empty()) return std::unique_ptr<RowView>();
  return std::unique_ptr<RowView>(
      std::make_unique<RocksView>(std::move(database), /*pinned=*/false, std::move(damaged)));
}

}  // namespace decree::store

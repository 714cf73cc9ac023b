// The rows of one shard replica: an ordered map with atomic batches, consistent views, file-based
// snapshots and an explicit moment of durability. Two implementations with one contract:
// RocksEngine (a RocksDB of its own, WAL off) and MemEngine; PendingRows stands before either.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "decree/result.h"
#include "kv/base/check.h"
#include "kv/base/codec.h"
#include "kv/base/ids.h"
#include "kv/engine/file_contents.h"

namespace decree::store {

// Rows of at least this size go into blob files.
inline constexpr std::uint64_t kMinBlobBytes = std::uint64_t{8} << 10;

struct RowChange {
  std::string_view key;
  std::optional<std::string_view> value;  // none: delete
  // Whoever wrote it knows that there was no row under the key: deleted soon, it leaves no trace.
  bool fresh = false;
};

// The same with its own bytes.
struct RowWrite {
  std::string key;
  std::optional<std::string> value;
  bool fresh = false;

  RowChange view() const { return {key, value, fresh}; }
};
using RowBatch = std::vector<RowWrite>;  // later entries win over earlier ones of the same key

inline std::vector<RowChange> ChangesOf(const RowBatch& batch) {
  std::vector<RowChange> changes;
  changes.reserve(batch.size());
  for (const RowWrite& write : batch) changes.push_back(write.view());
  return changes;
}

using StoredRow = Result<std::optional<std::string>>;  // none: there is no such row

// A non-blocking read fails with kBusy if it would wait for the disk or pass many deleted rows.
// The caller then repeats it in the background.
enum class ReadMode : std::uint8_t { kBlocking, kNonBlocking };

template <class T>
bool WouldBlock(const Result<T>& result) {
  return !result && result.error() == Errc::kBusy;
}

struct PrefixRange {
  std::string_view prefix;
  ReadMode mode = ReadMode::kBlocking;
  bool fill_cache = false;  // a long scan must not evict what point reads use
  // The cursor moves backward: Seek goes to the last row below its key, and Next to the row before.
  bool reverse = false;
  // If set, a forward cursor may already end below this key, which has the prefix.
  std::string_view until = {};
  // The cursor may leave a large value on the disk until LoadValue. Only for rows whose keys are at
  // most twice as long as a client's.
  bool defers_values = false;
};

// The least key above all keys with the prefix; empty if there is none.
inline std::string PrefixEnd(std::string_view prefix) {
  std::string end(prefix);
  while (end.ends_with('\xff')) end.pop_back();
  if (!end.empty()) end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  return end;
}

// A cursor over rows in bytewise key order.
class RowCursor {
 public:
  virtual ~RowCursor() = default;
  virtual void Seek(std::string_view key) = 0;  // to the first row >= key
  virtual bool Valid() const = 0;
  virtual void Next() = 0;
  virtual std::string_view key() const = 0;  // valid until the cursor moves
  virtual std::string_view value() const = 0;  // empty while it is deferred
  // What LoadValue would read from the disk, where values are compressed. 0: it is not deferred.
  virtual std::size_t deferred_bytes() const { return 0; }
  // Keeps key() valid. After a failure, the cursor must not be used.
  virtual Status LoadValue() { return {}; }
  virtual Status status() const = 0;  // an error ends the iteration: Valid() is false
  // Whether deleted rows have ended a non-blocking iteration. A cursor that cannot tell them from a
  // disk read may say yes.
  virtual bool StoppedAtTombstones() const { return WouldBlock(status()); }
};

// The rows as of one moment. May be used and destroyed on any one thread, also after later writes,
// but before the engine closes. The cursors of an Engine's view may outlive that view.
class RowView {
 public:
  virtual ~RowView() = default;
  virtual Result<std::optional<std::string>> Get(std::string_view key) const = 0;
  virtual StoredRow TryGet(std::string_view /*key*/) const { return Errc::kBusy; }  // non-blocking
  virtual std::unique_ptr<RowCursor> NewCursor() const = 0;
  // The same for a walk over most of the rows: it reads ahead.
  virtual std::unique_ptr<RowCursor> NewLongCursor() const { return NewCursor(); }
  // The same for rows with a prefix. It may end after the last of them, so that deleted rows
  // further on cost nothing; callers still check the prefix. The views of an Engine override it.
  virtual std::unique_ptr<RowCursor> NewPrefixCursor(const PrefixRange& range) const {
    DECREE_CHECK(!range.reverse);
    return NewCursor();
  }
};

// Whoever needs the rows of one moment for a long time (Engine::HoldView).
class ViewHolder {
 public:
  virtual ~ViewHolder() = default;
  virtual void Replace(std::unique_ptr<RowView> view) = 0;  // with the same rows; any thread
};

struct SnapshotFile {
  std::string name;
  std::uint64_t bytes = 0;
  // Of the content, XXH3-64: what one snapshot has under that name is in another one if name, size
  // and checksum are equal. Empty: nothing is known.
  std::string checksum;
  DECREE_FIELDS(name, bytes, checksum)
};

// A frozen copy of the rows as files (hard links). Any thread. Destroying it removes the links.
class SnapshotSource {
 public:
  virtual ~SnapshotSource() = default;
  virtual const std::vector<SnapshotFile>& files() const = 0;
  // Where the files are, for whoever shares this machine's file system. Empty: nowhere.
  virtual std::string directory() const { return {}; }
  virtual Result<std::string> Read(const std::string& file, std::uint64_t offset,
                                   std::size_t size) const = 0;
  // Adds to a file that the engine has not made (row_cut.h), before anybody reads.
  virtual Status Append(std::string_view /*file*/, std::string_view /*bytes*/) {
    return Errc::kImpossible;
  }
};

// What compactions do with rows that nobody needs any more. Called on any thread.
class CompactionFilter {
 public:
  enum class Decision : std::uint8_t { kKeep, kDrop, kNeedsValue };

  virtual ~CompactionFilter() = default;
  virtual Decision Decide(std::string_view key) const = 0;
  // After kNeedsValue: the row's new value, or none to keep it.
  virtual std::optional<std::string> Rewrite(std::string_view value) const = 0;
};

class RowTable;

class Engine {
 public:
  using Done = std::function<void(Status)>;
  using SnapshotDone = std::function<void(Result<std::shared_ptr<SnapshotSource>>)>;

  virtual ~Engine() = default;

  // Atomic and visible at once; durable only after a flush. One writer thread at a time. After a
  // failure the batch is as it was.
  virtual Status Write(RowBatch&& batch) = 0;
  // The same for the changes of a finished table, on a thread of the disk. One at a time. `done` is
  // dropped if the engine closes first.
  virtual void WriteInBackground(std::shared_ptr<const RowTable> table, Done done) = 0;
  // A table of this size is growing in front of the engine, and counts among the disk's unflushed
  // rows. False if those take more memory than they may. From the writer's thread.
  virtual bool ExpectTable(std::uint64_t /*bytes*/) { return true; }
  // Writes come faster than the disk takes them. They succeed all the same and never wait, because
  // what is chosen has to be applied: turn new ones away at the door. Cheap; from the writer's
  // thread.
  virtual bool Stalled() const = 0;
  // As of the last Disk::space. Cheap.
  virtual bool DiskFull() const { return false; }
  // If space is short: the share of ApproximateBytes that may become garbage before Compact should
  // run. All replicas of a disk together then take half of its free space.
  virtual std::optional<double> GarbageLimit() const { return std::nullopt; }
  // Any thread.
  virtual Result<std::optional<std::string>> Get(std::string_view key) const = 0;
  virtual StoredRow TryGet(std::string_view key) const = 0;  // ReadMode::kNonBlocking
  // TryGet for each key. It visits those that it could read, in any order.
  using KeyVisitor = std::function<void(std::size_t index, std::optional<std::string_view> row)>;
  virtual void TryGetMany(std::span<const std::string_view> keys, const KeyVisitor& visit) const {
    for (std::size_t i = 0; i < keys.size(); ++i) {
      if (const StoredRow row = TryGet(keys[i])) visit(i, *row);
    }
  }
  virtual std::unique_ptr<RowView> View() const = 0;
  // Each get and each cursor may show its own moment. That saves a lock of the database.
  virtual std::unique_ptr<RowView> UnpinnedView() const { return View(); }
  // Gives the holder a View, and another of the same moment whenever that one would keep memory
  // which the engine no longer needs. From the writer's thread, or while no write is under way.
  virtual void HoldView(const std::shared_ptr<ViewHolder>& holder) { holder->Replace(View()); }

  // These run on the disk's read threads, many at once and in any order. The callback is dropped
  // if the engine closes first.
  // Reads the row as of some moment between the call and `done`.
  virtual void GetInBackground(std::string key, std::function<void(StoredRow)> done) = 0;
  // Passes `job` a view of the rows as of the call. The job must not keep it.
  virtual void ReadInBackground(std::function<void(const RowView&)> job) = 0;

  // Makes everything written before the call durable, in the background. `done` runs on a
  // background thread (in the simulator: as a task of its own): post to your worker and return.
  virtual void Flush(Done done) = 0;
  // Flushes and freezes everything written before the call, in the background, as Flush.
  virtual void Checkpoint(SnapshotDone done) = 0;
  // Runs a reading job (a digest) in the background beside other engines' jobs, as Flush.
  virtual void RunInBackground(std::function<void()> job) = 0;
  // Rewrites everything written before the call without the deleted and replaced rows, in the
  // background. `done` may be null, and runs as that of Flush. kNoSpace: the disk is too full.
  virtual void Compact(Done done) = 0;
  // The same, but it may leave blob files that hold little garbage, and does not start on damaged
  // files. `done` is not null.
  virtual void Reclaim(Done done) { Compact(std::move(done)); }
  // Reads a summary of each file, in the background, as Flush. After kBusy it may be repeated.
  using Measured = std::function<void(Result<FileContents>)>;
  virtual void MeasureFiles(Measured done) = 0;
  // From now on the engine may apply the filter to any row at any time, also to the durable rows
  // and those of existing views. Null removes it. Not durable.
  virtual void SetCompactionFilter(std::shared_ptr<const CompactionFilter> filter) = 0;
  // Applies the filter to all flushed rows, and frees their space. Otherwise as Compact. It may end
  // with kBusy if the filter changes.
  virtual void RunCompactionFilter(Done done) = 0;

  // `listener` hears when a read, a compaction or Verify cannot read a file. It runs
  // on any thread while the engine exists, and must only post.
  using DamageListener = std::function<void(const Error&)>;
  virtual void SetDamageListener(DamageListener listener) = 0;
  // Reads all files past the caches and compares their checksums, in the background, as Flush.
  virtual void Verify(Done done) = 0;
  // The part of Verify that reading the rows does not cover: whether the files would open again
  // with these rows. After a read error, it may do all of Verify. `done` may run at once.
  virtual void VerifyManifest(const Done& done) { done({}); }

  virtual std::uint64_t ApproximateBytes() const = 0;
  virtual std::uint64_t UnflushedBytes() const = 0;
};

}  // namespace decree::store

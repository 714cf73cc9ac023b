// A replica's database, which is open for writing only while it is in use (S6). Otherwise it is
// open read-only or does not exist yet, and writes stay in memory until they are flushed or grow
// large. Background threads open and close it, so no request waits for that.
//
// Nothing was durable before a flush anyway. The log's trim record says that a database must exist,
// so a lost one is still detected (P9).
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <span>
#include <string>
#include <vector>

#include "kv/engine/layered_view.h"
#include "kv/engine/rocksdb/database/rocks_engine.h"
#include "kv/engine/rocksdb/disk/file_disk.h"
#include "kv/engine/rocksdb/integrity/rocks_opening.h"

namespace decree::store {

// Replaces LazyLimits::close_after if closing takes a large flush: otherwise a slow stream of
// writes would produce many small tables.
inline constexpr std::chrono::minutes kFlushAndCloseDatabaseAfter{10};

// Thread-safe.
class LazyDatabase : public std::enable_shared_from_this<LazyDatabase> {
 public:
  struct Options {
    std::string path;
    std::string staging;  // as for RocksEngine
    std::shared_ptr<RocksShared> shared;
    EnginePools pools;
    std::shared_ptr<RowsUse> use;
    LazyLimits limits = {};
    std::shared_ptr<CurrentFilter> filter = std::make_shared<CurrentFilter>();

    RowsDirectory directory() const { return {path, shared, use, filter}; }
  };
  // Where the rows are: in `writable`, or else in `changes` on top of `read_only`.
  struct Layers {
    std::shared_ptr<RocksEngine> writable;
    std::shared_ptr<RowTable> changes;
    std::shared_ptr<RocksDatabase> read_only;  // null: there is no database

    std::unique_ptr<RowView> ViewOf(RowLayer changed) const;  // unless it is writable
    // Null if there is no database.
    std::shared_ptr<RocksDatabase> stored() const {
      return writable ? writable->database() : read_only;
    }
  };

  // At most one of the two is set. A read-only database must be durable and need no compaction.
  LazyDatabase(Options options, std::shared_ptr<RocksDatabase> writable,
               std::shared_ptr<RocksDatabase> read_only);
  ~LazyDatabase();
  LazyDatabase(const LazyDatabase&) = delete;
  LazyDatabase& operator=(const LazyDatabase&) = delete;

  const Options& options() const { return options_; }
  Layers layers() const;
  // The same for a caller that may change the database, which postpones closing it.
  Layers LayersToChange();
  std::uint64_t UnflushedBytes() const;
  Status Write(std::span<const RowChange> changes);
  // As in Engine. Views of a read-only database move to the writable one when that opens.
  void HoldView(const std::shared_ptr<ViewHolder>& holder);
  // Waits for the disk. After kBusy it may be called again; any other error fails all later writes.
  Result<std::shared_ptr<RocksEngine>> OpenForWriting();
  // Call it regularly. It starts a job that closes a database which has not changed for a while.
  void CloseIfIdle(std::chrono::nanoseconds now);
  // As in Engine, but they block.
  Status Verify();
  Status VerifyManifest();
  void Shutdown();  // the engine is gone

 private:
  struct Held {
    std::weak_ptr<ViewHolder> holder;
    RowTable::Sequence as_of = 0;  // of Layers::changes
  };

  Layers ReadOnlyLayers(std::shared_ptr<RocksDatabase> database) const;
  Layers WritableLayers(std::shared_ptr<RocksDatabase> database) const;
  void OpenInBackground();
  Result<std::shared_ptr<RocksDatabase>> OpenWritable(
      const std::shared_ptr<RocksDatabase>& read_only) const;
  std::vector<Held> TakeHeld();
  Status WriteChanges(const RowTable& changes, RocksEngine& engine);
  void Close(std::uint64_t changes);

  const Options options_;
  std::mutex transition_mutex_;  // held while the database opens or closes
  std::mutex write_mutex_;       // held while rows are written, so that the layers stay as they are
  // Of the next three. Workers and readers share it, so that neither waits for the other. It is
  // exclusive only to replace them.
  mutable std::shared_mutex mutex_;
  Layers layers_;
  std::optional<Error> failure_;
  bool shut_down_ = false;
  std::mutex held_mutex_;
  std::vector<Held> held_;                 // oldest first; empty while the database is writable
  std::atomic<bool> opening_{false};       // a job is queued
  std::atomic<bool> closing_{false};       // likewise
  std::atomic<std::uint64_t> changes_{1};  // counts the calls that may have changed the database
  // Of CloseIfIdle, which one thread calls at a time.
  std::uint64_t changes_when_idle_ = 0;
  std::chrono::nanoseconds idle_since_{};
};

}  // namespace decree::store

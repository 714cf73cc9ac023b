// The log of a real disk: segments in one directory, one fdatasync for whatever all shards queued
// meanwhile, by a writer thread or, while the disk is quick, by whoever appended and has nothing
// else to do. Batches form from what is waiting, never by a timer.
// docs/internals/storage-formats.md describes the files and says what recovery accepts, cuts and
// refuses.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <string>
#include <thread>
#include <vector>

#include "kv/base/executor.h"
#include "kv/fs/disk_counts.h"
#include "kv/fs/posix_file.h"
#include "kv/wal/log.h"
#include "kv/wal/log_appender.h"
#include "kv/wal/log_recovery.h"

namespace decree::store {

struct FileLogOptions {
  std::string directory;
  std::string control_path;  // empty: it has no control file, and cannot tell that its end is lost
  bool create = true;  // an empty directory becomes a log; else it is kCorruption
  std::uint64_t segment_bytes = std::uint64_t{16} << 20;
  std::uint64_t goal_bytes = std::uint64_t{256} << 20;
  std::function<void(const Error&)> on_failure;  // once, on whose thread writes, before any report
  std::function<void(Duration)> on_client_sync;  // how long a sync of client writes took
  std::shared_ptr<Files> files = SystemFiles();
  // Whoever appends may write and sync by himself in his spare time (kv/base/spare_time.h), while
  // the disk is quick. One that hangs holds him up, so not where he has other disks to see to.
  bool in_spare_time = true;
  // Without space the writer thread waits instead of failing the log. `files` must then report a
  // failed sync as kIo.
  bool waits_for_space = false;
  // Runs a task later, on the thread of the appends, in place of a writer thread: for a simulator.
  std::function<void(Task)> later;
};

class FileLog : public Log {
 public:
  static Result<std::unique_ptr<FileLog>> Open(FileLogOptions options);
  ~FileLog() override;  // writes, syncs and reports what is queued

  void Append(ReplicaKey key, consensus::Persist record, Done done) override;
  void AppendAll(std::vector<LogEntry> entries, Done done) override;
  void Trim(ReplicaKey key, Slot slot) override;
  void Forget(ReplicaKey key) override;
  Result<consensus::Recovered> Recover(ReplicaKey key) override;
  std::vector<ReplicaKey> Replicas() override;
  std::optional<ReplicaKey> OldestPin() override;

  // A budget below the goal replaces it: the log then uses smaller segments, keeps few spares, and
  // recycles without waiting for appends. Any thread.
  void SetBudget(std::uint64_t bytes);
  // As Disk::StopWaiting.
  void StopWaiting() { may_wait_ = false; }

  Slot TrimmedTo(ReplicaKey key);  // as in Recover, without reading a file. Any thread
  std::size_t live_segments();
  void Count(DiskCounts& counts);  // any thread

 private:
  struct Item {
    LogRecordType type = LogRecordType::kPersist;
    ReplicaKey key;
    consensus::Persist record;  // kPersist
    std::uint64_t number = 0;   // kTrim: slot; kTail: sequence
    Done done;
    bool forwarded = false;  // written again from an old segment
  };
  using Items = std::vector<Item>;
  using Places = std::vector<LogPlace>;

  FileLog(FileLogOptions options, std::unique_ptr<LogSegments> segments, RecoveredLog recovered,
          ControlFile control);

  void Enqueue(Item item, bool wake);
  void WakeWriter(bool first);
  Result<Places> FindPlaces(ReplicaKey key, const std::vector<std::uint64_t>& segments,
                            ControlRecord synced);
  Result<consensus::Persist> ReadRecord(RecordReader& reader, const LogPlace& place);

  // The writer: a thread of the log, or who appended, in spare time; or the task in their place.
  void Run();
  void WriteInSpareTime(bool free) noexcept;
  void Leave(bool upkeep);
  bool IsQuick() const;
  Items TakeQueue();
  Items TakeLocked();
  void Turn(Items items);
  void Mark();
  void TurnLater();
  void Commit(Items& items);
  Status Sync(const Items& items);
  Result<LogPlace> Write(const Item& item);
  void Publish(const Item* items, const Places& places);
  void Note(const Item& item, const LogPlace& place);
  void RecordSynced();
  void Fail(const Error& error);
  void FailUntilRestart(const Error& error);
  bool MayPass(const Error& error) const;
  bool WaitAfter(const Error& error);
  void Requeue(Items& items);
  void RequestTurn();
  bool Tight() const { return budget_bytes_ < options_.goal_bytes; }
  bool WantsShortSegments() const;
  // Than so many segments of the full size.
  bool IsLongerThan(std::uint64_t segments) const {
    return live_.size() > segments && live_bytes_ > segments * options_.segment_bytes;
  }
  // Then trims and recycling do not wait for an append, which may never come.
  bool WantsSpace() const {
    return Tight() || live_bytes_ > goal_segments_ * options_.segment_bytes;
  }

  // Recycling, on the writer thread (log_recycling.cc).
  std::uint64_t SegmentBytesFor(std::uint64_t budget_bytes) const;
  void FitToBudget();
  void ShrinkBeforeClosing();
  bool RecycleOldest();  // false: a segment could not be read, or is being read
  bool Recyclable(std::uint64_t sequence) const;
  Result<bool> CollectVotes(std::uint64_t sequence, Items* items);
  Status CollectVotesOf(const LogRecord& record, std::uint64_t sequence, Items* items) const;
  void CollectStates(std::uint64_t sequence, Items* items) const;
  void Release(std::uint64_t first);

  const FileLogOptions options_;
  const std::uint64_t goal_segments_;
  const std::unique_ptr<LogSegments> segments_;

  std::atomic<std::uint64_t> budget_bytes_{UINT64_MAX};
  std::atomic<std::uint64_t> live_bytes_{0};  // the sum of sizes_
  std::atomic<bool> may_wait_{true};

  std::mutex queue_mutex_;
  std::condition_variable wake_;
  Items queue_;
  std::size_t queued_bytes_ = 0;
  bool work_ = false;
  bool busy_ = false;    // somebody is the writer
  bool upkeep_ = false;  // the writer thread has more to do than what is queued
  bool stopping_ = false;
  bool needs_thread_ = false;  // a worker found no space for what is queued

  std::mutex recycling_mutex_;  // whoever holds it finds each segment where it is; taken first

  // Changed by the writer only, under the mutex; so it may read without.
  std::mutex state_mutex_;
  LogBook book_;
  std::deque<std::uint64_t> live_;
  ControlRecord synced_;  // the end of the last record that must not be lost
  std::optional<Error> failed_;
  Histogram syncs_;
  std::atomic<std::chrono::steady_clock::time_point> sync_began_;  // the epoch: none runs
  std::uint64_t logged_bytes_ = 0;

  // The writer's own.
  LogAppender appender_;
  ControlFile control_;
  std::uint64_t first_;
  std::deque<std::uint64_t> sizes_;  // of the segments from first_ on
  bool in_spare_time_ = false;       // the writer is a worker, which must not wait
  std::chrono::nanoseconds usual_sync_{std::chrono::milliseconds(10)};  // until more is known
  std::chrono::steady_clock::time_point stalled_at_;
  std::uint64_t written_ = 0;  // bytes, since the last upkeep
  bool marked_ = true;         // nothing was written since the last mark
  bool check_tail_ = true;     // an old segment may have become recyclable
  // Holds recycling_mutex_ while RecycleOldest writes.
  std::unique_lock<std::mutex>* recycling_ = nullptr;
  // The segment whose live votes are being written again, up to there.
  struct Collecting {
    SegmentBytes segment;
    std::uint64_t at = kSegmentHeaderBytes;
  };
  std::optional<Collecting> collecting_;
  std::uint64_t shrink_to_ = 0;  // while closing: all segments below this one are to be recycled

  // For tasks that may come after the end, which waits for those that run.
  struct Self {
    std::shared_mutex mutex;
    FileLog* log;
  };
  const std::shared_ptr<Self> self_;
  std::thread writer_;
};

}  // namespace decree::store

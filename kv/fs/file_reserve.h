// The space that a data directory keeps for itself, so that it can still delete, flush, compact and
// restart on a full file system. Part of it is allocated as the file DIR/RESERVE, which no other
// program can take. The file shrinks step by step when a write fails for lack of space, and grows
// again when there is room. Its content is never read. Thread-safe.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "kv/base/log_sink.h"
#include "kv/fs/files.h"

namespace decree::store {

// What reclaiming space would have to write first.
struct SpaceDemand {
  std::uint64_t unflushed_bytes = 0;
  std::uint64_t largest_replica_bytes = 0;  // a compaction rewrites one replica
  bool flush_refused = false;               // a flush is being retried for lack of space
};

enum class ReserveUse : std::uint8_t {
  kTables,     // must leave the last part, so that deletes can still be logged
  kEssential,  // the log, metadata and manifests
};

class FileReserve {
 public:
  static constexpr std::uint64_t kMaxFileBytes = std::uint64_t{64} << 20;
  static constexpr std::uint64_t kMinLogBudgetBytes = std::uint64_t{2} << 20;
  static constexpr std::uint64_t kMaxLogBudgetBytes = std::uint64_t{256} << 20;

  // Takes over the file of an earlier run. The directory must be locked.
  FileReserve(std::string directory, std::shared_ptr<Files> files, std::uint64_t max_file_bytes,
              LogSink log);

  // Reads the free space, and updates the pressure, the log budget and the file's target size.
  DiskSpace Measure(const SpaceDemand& demand);
  SpacePressure pressure() const { return pressure_; }
  std::uint64_t spare_bytes() const { return spare_bytes_; }            // until the disk is full
  std::uint64_t log_budget_bytes() const { return log_budget_bytes_; }  // a power of two

  // True if the caller must arrange for one call of Resize, which may wait for the disk.
  bool ClaimResize();
  void Resize();

  // Call after a write of `bytes` failed for lack of space. True: try it again.
  bool Release(std::uint64_t bytes, ReserveUse use);
  // False if an essential write of that size would probably have to wait.
  bool HasRoomFor(std::uint64_t bytes) const;
  // Pauses before another attempt. Returns false, at once, while waiting is not allowed.
  bool AwaitSpace();
  void AllowWaiting(bool allowed);

 private:
  std::uint64_t WantedFileBytes() const;
  bool ResizeTo(std::uint64_t bytes);
  void SetPressure(SpacePressure pressure, std::uint64_t available, std::uint64_t resume_at);

  const std::string directory_;
  const std::shared_ptr<Files> files_;
  const std::uint64_t max_file_bytes_;
  const LogSink log_;

  // As of the last Measure.
  std::atomic<std::uint64_t> base_bytes_{0};
  std::atomic<std::uint64_t> free_bytes_{0};
  std::atomic<std::uint64_t> spare_bytes_{UINT64_MAX};
  std::atomic<std::uint64_t> target_bytes_{0};
  std::atomic<std::uint64_t> log_budget_bytes_{kMaxLogBudgetBytes};
  std::atomic<SpacePressure> pressure_{SpacePressure::kNone};

  // A write failed for lack of space. The reported free space ignores quotas, so it counts as none
  // until an allocation has proved it.
  std::atomic<bool> denied_{false};
  std::atomic<bool> resize_claimed_{false};
  std::atomic<std::uint64_t> held_bytes_{0};  // the file's size; changed under file_mutex_
  std::mutex file_mutex_;
  std::unique_ptr<File> file_;  // null until it exists

  std::mutex wait_mutex_;
  std::condition_variable wait_ended_;
  bool waiting_allowed_ = false;
};

}  // namespace decree::store

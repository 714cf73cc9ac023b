// Copies every shard of a live cluster into a backup, several at a time. A shard whose node dies or
// gives its replica away is begun again on another one; what was read stays.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <optional>

#include "client/cli/bulk/frozen_files.h"
#include "client/cli/context.h"
#include "decree/backup.h"

namespace decree::cli {

class BackupRun {
 public:
  BackupRun(Context& context, client::NodeCalls& calls, BackupWriter& writer, std::uint32_t shards)
      : context_(context), calls_(calls), writer_(writer), shards_(shards) {}

  // Draws a progress bar meanwhile. The first error ends it; kCancelled: interrupted.
  Status Run();
  std::uint64_t bytes_read() const { return bytes_read_; }  // from nodes

 private:
  struct Attempt;

  void Work();
  Status CopyShard(std::uint32_t shard);
  void Try(std::uint32_t shard, Attempt& attempt);
  Status Copy(std::uint32_t shard, FrozenFiles& frozen, Attempt& attempt);
  void End(const Status& status);
  bool stopping() const;
  std::string Note() const;

  Context& context_;
  client::NodeCalls& calls_;
  BackupWriter& writer_;
  const std::uint32_t shards_;
  std::atomic<std::uint32_t> next_{0};
  std::atomic<std::uint32_t> done_{0};
  std::atomic<std::uint64_t> bytes_read_{0};
  std::atomic<bool> failed_{false};  // the others have nothing to go on for
  std::mutex mutex_;
  std::condition_variable ended_;
  std::size_t working_ = 0;
  std::optional<Error> failure_;  // the first
};

}  // namespace decree::cli

// Copies the shards of a cut into a sink, several at a time, and reports its progress.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "client/backup/copy/backup_sink.h"
#include "client/backup/copy/cut.h"

namespace decree::bulk {

class ShardCopier {
 public:
  ShardCopier(BackupSink& sink, CopyState& state, const ProgressSink& progress)
      : sink_(sink), state_(state), progress_(progress) {}

  // Opens the cut and copies it. The first failure stops all shards. It may be called again with
  // another cut, and the sink then keeps the files that it has read.
  CopyResult<CopyReport> Copy(Cut& cut);

 private:
  CopyResult<> CopyShards(Cut& cut);
  CopyResult<Slot> CopyFiles(std::uint32_t shard, FrozenFiles& files,
                             const std::optional<ShardRange>& part);
  void ReportProgress(bool finished) const;

  BackupSink& sink_;
  CopyState& state_;
  const ProgressSink& progress_;
  std::atomic<std::uint64_t> bytes_read_{0};  // of all cuts
  std::atomic<std::uint32_t> shards_done_{0};
  std::atomic<bool> failed_{false};  // a shard has failed, so the others stop
};

}  // namespace decree::bulk

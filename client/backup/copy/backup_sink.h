// Where a backup's files go: a directory, or a location.
#pragma once

#include <cstdint>
#include <vector>

#include "decree/backup.h"
#include "kv/base/ids.h"

namespace decree::bulk {

// A shard's number is its place in `ranges`. Different threads may copy different shards.
class BackupSink {
 public:
  virtual ~BackupSink() = default;

  // Before the first shard, and again after a split.
  virtual Status Begin(ClusterId cluster, const std::vector<BackupRange>& ranges) = 0;
  // These are as in BackupWriter.
  virtual NodeId NodeOfBase(std::uint32_t shard) const = 0;
  virtual Status CopyShard(std::uint32_t shard, const BackupSource& source) = 0;
  virtual std::uint64_t SlotOf(std::uint32_t shard) const = 0;
  // False: it knows no slots, and does not notice that files are from after a split.
  virtual bool reads_rows() const = 0;
};

}  // namespace decree::bulk

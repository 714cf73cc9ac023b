// The backup that a restore reads: a directory, or one backup at a location. Blocks.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "client/bulk/progress.h"
#include "decree/backup.h"

namespace decree::bulk {

// Known without reading a shard.
struct BackupDescription {
  // The same wherever and whenever this backup is opened, and that of no other. It has at most 200
  // characters of printable ASCII, and no path or secret.
  std::string id;
  StoreMetadata store;
  std::uint64_t cluster = 0;
  std::uint64_t time_ms = 0;               // as the user sees it, and chooses it with --at
  std::uint64_t begun_ms = 0;              // what was acknowledged before is in the backup
  ShardGaps gaps;                          // by shard id; empty unless the backup is partial
  std::vector<std::uint64_t> shard_bytes;  // of each shard's files

  std::uint32_t shards() const { return static_cast<std::uint32_t>(shard_bytes.size()); }
  std::uint64_t Bytes() const;
};

// A shard whose files match their checksums. They stay readable while this object lives, which
// must not be longer than its source does.
struct SourceShard {
  using Visit = std::function<bool(const BackupRecord&)>;

  RecordTotals lasting;
  RecordTotals expiring;
  std::function<Status(std::string_view start, const Visit&)> for_each_from;  // as in Backup
};

// Different threads may open different shards.
class RestoreSource {
 public:
  virtual ~RestoreSource() = default;

  virtual const BackupDescription& description() const = 0;
  // How many shards may be open at once.
  virtual std::uint32_t shards_at_once() const = 0;
  // kNoSpace: the download does not fit, or not beside the rows that are still to be restored.
  // Those take `row_bytes` in the backup.
  virtual Status CheckSpace(std::uint64_t row_bytes) = 0;
  // Finds the damage that can be found before the first write. Call it before OpenShard.
  virtual Status Verify(const ProgressSink& progress) = 0;
  // kCorruption names the damaged object.
  virtual Result<SourceShard> OpenShard(std::uint32_t shard) = 0;
  // Whether a call has failed at a location or in its scratch directory. It tells such an error of
  // a restore from one of the cluster.
  virtual bool download_failed() const = 0;
};

// Also opens a partial backup. Verify reads every file. The errors are those of Backup::Open.
Result<std::unique_ptr<RestoreSource>> OpenDirectorySource(const std::string& directory);

}  // namespace decree::bulk

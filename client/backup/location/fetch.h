// Turns a backup at a location into a backup directory. BackupWriter checks every file, reads every
// row and computes the digests. Blocks.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "client/backup/location/repository.h"
#include "client/bulk/progress.h"
#include "decree/backup.h"

namespace decree::bulk {

// The directory follows the rules of BackupWriter: after an error, the same call resumes.
Result<Backup> Fetch(const Repository& repository, const BackupIndex& index,
                     const std::string& directory, const ProgressSink& progress = IgnoreProgress);

// The shard's files, as a node would serve them. Both arguments must outlive the result.
BackupSource ReadShardFrom(const Repository& repository, const IndexShard& shard);
Error HoldsAnotherRange(const IndexShard& shard);  // than its entry in the index says

struct VerifyReport {
  std::uint64_t records = 0;               // of the intact shards
  std::map<std::uint32_t, Error> damaged;  // by shard id
};
// Needs scratch space only for the shards that it reads at once.
Result<VerifyReport> VerifyAtLocation(const Repository& repository, const BackupIndex& index,
                                      const std::string& scratch_parent,
                                      const ProgressSink& progress = IgnoreProgress);

}  // namespace decree::bulk

// Turns a backup at a location into a backup directory. BackupWriter checks every file, reads every
// row and computes the digests, so damage is found before a restore writes anything. Blocks.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "client/backup/location/repository.h"
#include "client/backup/location/scratch_directory.h"
#include "client/bulk/progress.h"
#include "decree/backup.h"

namespace decree::bulk {

// The directory follows the rules of BackupWriter: after an error, the same call resumes.
Result<Backup> Fetch(const Repository& repository, const BackupIndex& index,
                     const std::string& directory, const ProgressSink& progress = IgnoreProgress);

struct FetchedBackup {
  std::unique_ptr<ScratchDirectory> scratch;
  Backup backup;
};
// kNoSpace, before anything is fetched: the backup does not fit into `scratch_parent`.
Result<FetchedBackup> FetchToScratch(const Repository& repository, const BackupIndex& index,
                                     const std::string& scratch_parent,
                                     const ProgressSink& progress = IgnoreProgress);

struct VerifyReport {
  std::uint64_t records = 0;               // of the intact shards
  std::map<std::uint32_t, Error> damaged;  // by shard id
};
// Needs scratch space only for the shards that it reads at once.
Result<VerifyReport> VerifyAtLocation(const Repository& repository, const BackupIndex& index,
                                      const std::string& scratch_parent,
                                      const ProgressSink& progress = IgnoreProgress);

}  // namespace decree::bulk

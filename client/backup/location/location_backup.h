// A backup of a running cluster to a location, for the command line and for nodes. Blocks.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>

#include "client/backup/copy/backup.h"
#include "client/backup/location/repository.h"

namespace decree::bulk {

struct LocationBackupRequest {
  bool full = false;       // build on no earlier backup
  bool take_over = false;  // the newest backup may be another cluster's
  std::chrono::milliseconds timeout = kDefaultTimeout;  // of reading the shard map
  ProgressSink progress = IgnoreProgress;
  // Called once with the bytes that were stored, also if the backup fails.
  std::function<void(std::uint64_t bytes)> on_uploaded = [](std::uint64_t /*bytes*/) {};
};

struct LocationBackupReport : CopyReport {
  BackupIndex index;
  std::optional<BackupId> base;
  Status base_status;  // why this is a full backup, if the newest one is damaged
  std::uint64_t bytes_uploaded = 0;
};

// `calls` and `db` must reach the same cluster. kImpossible: a clock is wrong. The other errors are
// those of Upload and of the store. A failed backup is not resumed.
Result<LocationBackupReport> BackUpToLocation(const Repository& repository,
                                              const LocationBackupRequest& request,
                                              client::NodeCaller& calls, Client& db);

}  // namespace decree::bulk

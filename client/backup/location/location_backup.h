// A backup of a running cluster to a location, for the command line and for nodes. Blocks.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "client/backup/copy/backup.h"
#include "client/backup/location/repository.h"

namespace decree::bulk {

struct LocationBackupRequest {
  bool full = false;                                    // build on no earlier backup
  bool take_over = false;                               // another cluster may own the location
  std::chrono::milliseconds timeout = kDefaultTimeout;  // of reading the shard map
  ProgressSink progress = IgnoreProgress;
  // Called once with the bytes that were stored, also if the backup fails.
  std::function<void(std::uint64_t bytes)> on_uploaded = [](std::uint64_t /*bytes*/) {};
  // As read from the cluster. An `id` of 0 stands for the cluster's ID. The backup gets the
  // generation of the cluster's claim, which is at least this one.
  StoreMetadata store = {};
  // No reread of a pack begins after this time, except the first. Later backups catch up. Set it
  // if the process may not live long, because a week's rereads can be due at once.
  std::chrono::milliseconds reread_limit = std::chrono::milliseconds::max();
  // Called once all is copied. Its error prevents the commit.
  std::function<Status()> before_commit = [] { return Status(); };
};

struct LocationBackupReport : CopyReport {
  BackupIndex index;
  std::optional<BackupId> base;
  Status base_status;  // the damage of the previous backup; its damaged files were stored again
  std::uint64_t bytes_uploaded = 0;
  // If there was damage, all backups that are no longer intact, the newest first. Every later prune
  // names them too, until they expire.
  std::vector<BackupId> lost;
};

// `calls` and `db` must reach the same cluster. kImpossible: a clock is wrong. The other errors are
// those of Upload and of the store. The next attempt reuses what a failed one has stored.
Result<LocationBackupReport> BackUpToLocation(const Repository& repository,
                                              const LocationBackupRequest& request,
                                              client::NodeCaller& calls, Client& db);

}  // namespace decree::bulk

// Restores a backup into a cluster of any size, for the command line and for embedded nodes.
// Blocks.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "client/bulk/progress.h"
#include "client/bulk/record.h"
#include "decree/backup.h"
#include "decree/client.h"

namespace decree::bulk {

struct RestoreRequest {
  bool resume = false;
  std::chrono::milliseconds timeout{10'000};  // of each request
  ProgressSink progress = IgnoreProgress;
  // For a restore that may still be running when another one has finished. It overwrites no key.
  bool if_absent = false;
};

struct RestoreReport {
  std::uint64_t records = 0;
  std::uint64_t expired = 0;
  std::string digest;  // of the records without a TTL
  std::uint32_t shards = 0;
  std::uint64_t skipped = 0;  // by RestorePrefix, because their keys exist
};

Record ToRecord(const BackupRecord& record);

// Fails with kPreconditionFailed if the cluster has keys, unless the restore is resumed.
Status CheckRestoreTarget(const RestoreRequest& request, const Client& db);
// The target must have passed that check.
Result<RestoreReport> Restore(const RestoreRequest& request, const Backup& backup, Client& db);

}  // namespace decree::bulk

// Restores a backup into a cluster of any size, for the command line and for embedded nodes.
// Blocks.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>

#include "client/backup/restore/restore_source.h"
#include "client/bulk/progress.h"
#include "client/bulk/record.h"
#include "decree/backup.h"
#include "decree/client.h"

namespace decree::bulk {

struct RestoreRequest {
  bool resume = false;
  std::chrono::milliseconds timeout{10'000};  // of each request
  ProgressSink progress = IgnoreProgress;
  // Makes the same checks, reads the whole backup and reports what a restore would do.
  bool dry_run = false;
  // Called once, on the caller's thread, after all checks that change nothing. Its error ends the
  // restore. A dry run does not call it.
  std::function<Status()> before_first_write = [] { return Status(); };
};

struct RestoreReport {
  std::uint64_t records = 0;
  std::uint64_t expired = 0;
  std::string digest;  // of the records without a TTL
  std::uint32_t shards = 0;
  std::uint64_t skipped = 0;  // by RestorePrefix, because their keys exist
  // Only a dry run counts these. Both are part of `records`.
  std::uint64_t overwritten = 0;       // by RestorePrefix
  std::uint64_t already_restored = 0;  // by the restore that is resumed
};

Record ToRecord(const BackupRecord& record);

// Fails with kPreconditionFailed if the cluster has keys, unless the restore is resumed.
Status CheckRestoreTarget(const RestoreRequest& request, const Client& db);
// The target must have passed that check, which is repeated before the first write. Success means
// that the cluster was compared with the backup.
Result<RestoreReport> Restore(const RestoreRequest& request, RestoreSource& source, Client& db);

}  // namespace decree::bulk

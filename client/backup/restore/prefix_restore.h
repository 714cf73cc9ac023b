// Restores the keys with one prefix into a store that is in use. It deletes nothing, and is not
// atomic. Blocks.
#pragma once

#include <chrono>
#include <string>

#include "client/backup/restore/restore.h"
#include "client/bulk/progress.h"
#include "decree/client.h"

namespace decree::bulk {

struct PrefixRestoreRequest {
  std::string prefix;      // may be empty
  bool overwrite = false;  // otherwise existing keys are kept, and counted as skipped
  std::chrono::milliseconds timeout{10'000};  // of each request
  ProgressSink progress = IgnoreProgress;
  bool dry_run = false;  // writes nothing, and reports what a restore would do now
};

// Writes no record of a damaged shard. After an error, the same request finishes the work.
Result<RestoreReport> RestorePrefix(const PrefixRestoreRequest& request, RestoreSource& source,
                                    Client& db);

}  // namespace decree::bulk

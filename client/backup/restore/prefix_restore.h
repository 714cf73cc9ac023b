// Restores the keys with one prefix into a store that is in use. It deletes nothing, and is not
// atomic. Blocks.
#pragma once

#include <chrono>
#include <string>

#include "client/backup/restore/restore.h"
#include "client/bulk/progress.h"
#include "decree/backup.h"
#include "decree/client.h"

namespace decree::bulk {

struct PrefixRestoreRequest {
  std::string prefix;      // may be empty
  bool overwrite = false;  // otherwise existing keys are kept, and counted as skipped
  std::chrono::milliseconds timeout{10'000};  // of each request
  ProgressSink progress = IgnoreProgress;
};

// Checks all files before the first write. After an error, the same request finishes the work.
Result<RestoreReport> RestorePrefix(const PrefixRestoreRequest& request, const Backup& backup,
                                    Client& db);

}  // namespace decree::bulk

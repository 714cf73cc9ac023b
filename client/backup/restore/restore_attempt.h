// A whole restore under the placement group's fact (docs/internals/backups.md). From its first
// write to its end the nodes refuse other clients, and the shards refuse earlier attempts. Blocks.
//
// `restorer` must be a client that the nodes serve during a restore.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>

#include "client/backup/copy/cluster_store.h"
#include "client/backup/restore/restore.h"

namespace decree::bulk {

struct AttemptOptions {
  RestoreFact seen;  // from before any check of the store; the attempt fails if it has changed
  bool automatic = false;
  std::uint64_t min_generation = 0;
  // Runs once the store holds the backup and takes no more writes. Its error ends the attempt.
  std::function<Status()> before_end = [] { return Status(); };
};

// kPreconditionFailed: another restore is unfinished, and `request` does not resume that backup.
// After any error that follows the first write, the restore stays unfinished.
Result<RestoreReport> AttemptRestore(RestoreRequest request, const AttemptOptions& options,
                                     RestoreSource& source, const Client& restorer);

// Admits clients to whatever the store holds. kPreconditionFailed: no restore is unfinished.
Status AbandonRestore(const RestoreFact& seen, const Client& restorer,
                      std::chrono::milliseconds timeout);

}  // namespace decree::bulk

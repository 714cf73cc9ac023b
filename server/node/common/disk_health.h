// This node's one record of one of its disks: what has begun there and has not finished. Leases,
// leaders, reads and reports all go by it. Any thread.
#pragma once

#include "consensus/replica.h"
#include "kv/fs/pending_operations.h"

namespace decree::node {

// A disk that makes no progress for this long counts as hanging.
inline Duration StallTimeout(const consensus::Options& options) { return 4 * options.election_max; }

struct DiskHealth {
  store::PendingOperations syncs;  // of the log
  store::PendingOperations reads;  // that clients or the apply loop wait for

  // Giving up a lease costs little, so it happens long before the disk counts as hanging.
  bool AllowsLease(const consensus::Options& options, Instant now) const {
    return syncs.StalledFor(now) < options.lease && reads.StalledFor(now) < options.election_max;
  }
};

}  // namespace decree::node

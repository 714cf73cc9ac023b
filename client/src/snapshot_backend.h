// Makes a Client read one snapshot. It adds the snapshot to each call, and passes that on.
#pragma once

#include <memory>

#include "decree/client_backend.h"
#include "kv/api/read_snapshot.h"

namespace decree::client {

// `owner` keeps `parent` open. With an owner, closing the result releases the snapshot.
// It holds `snapshot` until it is closed or sends a release (see Operation::renews).
std::shared_ptr<ClientBackend> MakeSnapshotBackend(std::shared_ptr<ClientBackend> parent,
                                                   std::shared_ptr<const ReadSnapshotId> snapshot,
                                                   std::shared_ptr<const void> owner);

}  // namespace decree::client

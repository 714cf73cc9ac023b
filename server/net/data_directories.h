// Opens a node's data directories, and decides whether an empty one is meant to be new. It may
// instead be the mount point of an unmounted disk, or belong to a node that has lost its data.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "kv/engine/disk.h"
#include "server/net/server.h"
#include "server/node/common/memory_budget.h"

namespace decree::net {

struct DataDirectories {
  std::vector<std::unique_ptr<store::Disk>> disks;  // in the order of `dirs`; at least one
  std::optional<Error> lost_disk;                   // of the first directory that did not open
};

// `options` have passed CheckOptions. kNotFound: an empty directory must not be taken for a new
// one, and nothing was written to it. kPreconditionFailed: `init` is set, but a store exists; none
// of its files was changed.
Result<DataDirectories> OpenDataDirectories(const ServerOptions& options,
                                            const node::MemoryBudget& memory);

}  // namespace decree::net

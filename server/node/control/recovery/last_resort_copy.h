// Creates the replica of a shard that has none left, from a replica that is older than the shard's
// split. Like a twin, the copy starts with all rows, and a Split in its log narrows its range.
#pragma once

#include <functional>

#include "server/node/control/recovery/last_resort.h"

namespace decree::node {

// Calls its argument with a callback, waits until that has run on any thread, and returns its
// status.
using AwaitDisk = std::function<Status(const std::function<void(store::Log::Done)>&)>;

// Call it before GoOnAlone narrows `lone.source`. After a crash the copy is complete or absent.
Status CopyFromSource(store::Disk& disk, const LoneReplica& lone, const AwaitDisk& await);

}  // namespace decree::node

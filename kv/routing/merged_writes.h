// A replicated batch writes each key once. Where a caller's batch puts or deletes a key several
// times without a condition, only the last of these operations is sent, which has the same effect.
#pragma once

#include <vector>

#include "kv/routing/operation.h"

namespace decree {

// Removes the operations that a later one overwrites, and checks the limits of the rest. `done` is
// replaced so that it still gets a result for each operation. Its errors, and those of this call,
// number the operations as the caller did.
Status MergeAndCheckBatch(std::vector<BatchOp>& ops, OperationCallback& done);

}  // namespace decree

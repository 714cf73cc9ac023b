// Files that draw on a reserve: a call that fails for lack of space releases some and is repeated.
// A sync is never repeated, and its failure is kIo even if the cause is lack of space (P8).
#pragma once

#include <memory>

#include "kv/fs/file_reserve.h"
#include "kv/fs/file_sync_failures.h"
#include "kv/fs/files.h"

namespace decree::store {

std::shared_ptr<Files> WithReserve(std::shared_ptr<Files> files,
                                   std::shared_ptr<FileReserve> reserve,
                                   SyncFailures failures = {});

}  // namespace decree::store

// Keeps lack of space and transient errors of writes away from RocksDB, which would stop the
// database. A call that lacks space draws on the reserve. If that does not help, a replica's table
// fails with a retryable error: RocksDB removes the partial file and repeats the flush or
// compaction later. Any other file waits, because its failure cannot be repaired.
#pragma once

#include <rocksdb/file_system.h>

#include <memory>

#include "kv/fs/file_reserve.h"
#include "kv/fs/file_sync_failures.h"

namespace decree::store {

// `tables` says how table files may use the reserve.
std::shared_ptr<rocksdb::FileSystem> RocksFilesWithReserve(
    const std::shared_ptr<rocksdb::FileSystem>& files, std::shared_ptr<FileReserve> reserve,
    ReserveUse tables, SyncFailures failures = {});

}  // namespace decree::store

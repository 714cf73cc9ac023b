// Puts RocksDB's background work under a disk's IoScheduler.
#pragma once

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <functional>
#include <memory>

#include "kv/fs/file_sync_failures.h"
#include "kv/fs/io_scheduler.h"

namespace decree::store {

// The flush and compaction threads of one disk. RocksDB's own belong to the process, so that a
// flush on a hanging disk would hold up those of all others.
class RocksThreads;

struct RocksThreadsOptions {
  std::shared_ptr<IoScheduler> scheduler;
  std::size_t compaction_threads = 1;
  // Called on those threads.
  std::function<IoPriority()> flush_priority;
  std::function<IoPriority()> compaction_priority;
};

std::shared_ptr<RocksThreads> NewRocksThreads(const RocksThreadsOptions& options);

// Runs its jobs on `threads`, and writes table and blob files to the device in small pieces.
std::shared_ptr<rocksdb::Env> NewScheduledEnv(const std::shared_ptr<rocksdb::FileSystem>& files,
                                              std::shared_ptr<RocksThreads> threads,
                                              SyncFailures failures = {});

}  // namespace decree::store

// A phase of a restore that does one job for each shard, and shows the finished ones as progress.
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>

#include "client/bulk/backup_threads.h"
#include "client/bulk/progress.h"

namespace decree::bulk {

struct ShardPhase {
  const char* name;
  std::uint32_t shards;
  std::uint32_t threads;
  const ProgressSink& progress;
};

// As ForEachShard.
inline Status RunShardPhase(const ShardPhase& phase,
                            const std::function<Status(std::uint32_t shard)>& job) {
  std::mutex mutex;
  std::uint32_t done = 0;
  phase.progress({phase.name, 0, phase.shards});
  Status all = ForEachShard(phase.shards, phase.threads, [&](std::uint32_t shard) {
    Status status = Interrupted() ? GivenUp() : job(shard);
    const std::lock_guard lock(mutex);
    if (status && ++done < phase.shards) phase.progress({phase.name, done, phase.shards});
    return status;
  });
  if (all) phase.progress({phase.name, done, phase.shards, true});
  return all;
}

}  // namespace decree::bulk

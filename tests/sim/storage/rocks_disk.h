// The product's disk, with its log and its RocksDBs, over a simulated file system and on one
// thread.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "kv/engine/rocksdb/disk/file_disk.h"
#include "tests/sim/storage/sim_fs.h"

namespace decree::sim {

struct RocksDiskOptions {
  std::string path;
  std::shared_ptr<SimFs> fs;
  std::uint64_t log_goal_bytes = std::uint64_t{256} << 20;
  std::uint64_t block_cache_bytes = std::uint64_t{4} << 20;
  std::uint64_t min_ingested_bytes = 1;
  store::LazyLimits lazy;
  std::function<void(Task)> later;        // runs a task of the log, or a job of the disk, later
  std::function<void(Task)> rocks_later;  // runs a job of RocksDB later: never within the call
  std::function<std::int64_t()> now_ns;
};

Result<std::unique_ptr<store::Disk>> OpenRocksDisk(RocksDiskOptions options);

}  // namespace decree::sim

#include "tests/sim/storage/rocks_disk.h"

#include <utility>

#include "tests/sim/env/libc_ban.h"
#include "tests/sim/storage/rocks_env.h"
#include "tests/sim/storage/sim_files.h"

// RocksDB installs no header for its generator, whose whole state is one 32-bit number.
namespace rocksdb {
class Random {
 public:
  static Random* GetTLSInstance();
  std::uint32_t seed;
};
}  // namespace rocksdb

namespace decree::sim {

Result<std::unique_ptr<store::Disk>> OpenRocksDisk(RocksDiskOptions options) {
  // It is seeded with the thread's address. It decides the heights in skip lists, and through the
  // size of the memtables also the disk's reserve.
  rocksdb::Random::GetTLSInstance()->seed = 301;
  store::FileDiskOptions disk;
  disk.path = options.path;
  disk.segment_bytes = std::uint64_t{64} << 10;
  disk.log_goal_bytes = options.log_goal_bytes;
  disk.block_cache_bytes = options.block_cache_bytes;
  disk.min_ingested_bytes = options.min_ingested_bytes;
  disk.lazy = options.lazy;
  disk.max_reserve_file_bytes = std::uint64_t{4} << 10;
  disk.open_files = 4096;
  disk.files = MakeSimFiles(options.fs);
  disk.later = std::move(options.later);
  const auto env = std::make_shared<RocksEnv>(RocksEnvOptions{
      std::move(options.fs), std::move(options.now_ns), std::move(options.rocks_later)});
  disk.run_rocks_flushes = [env] { env->RunFlushes(); };
  disk.rocks_env = env;
  const LibcBanLifted lifted;  // RocksDB reads clocks where it opens
  return store::OpenFileDisk(std::move(disk));
}

}  // namespace decree::sim

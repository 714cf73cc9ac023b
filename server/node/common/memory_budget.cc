// The budget is an estimate. These can exceed it:
// - thousands of connections, each with tens of KiB, and a native one with its request as well;
// - many simultaneous gets of large values, directly after gets of small values only;
// - requests that other nodes forward, which count against the node that received them;
// - a backup, for which each worker remembers up to 32 MiB of recently written keys;
// - very many read snapshots, which may take up to a quarter of the budget;
// - several stalled peers at once, each with its own queue;
// - many busy replicas, each with its sessions and the keys of its writes in flight.
#include "server/node/common/memory_budget.h"

#include <algorithm>

#include "kv/base/check.h"

namespace decree::node {
namespace {

// Program code, thread stacks, connection buffers and snapshot chunks.
constexpr std::uint64_t kFixedMemoryBytes = std::uint64_t{32} << 20;
// More than this makes nothing faster, so the block cache gets the rest of a large budget.
constexpr std::uint64_t kMaxUnflushedShareBytes = std::uint64_t{2} << 30;
constexpr std::uint64_t kMaxRequestShareBytes = std::uint64_t{1} << 30;
// A larger one would pause requests for too long while its hash tables grow.
constexpr std::uint64_t kMaxRowCacheBytes = std::uint64_t{1} << 30;
// Half of what a replica with an open database and no data takes.
constexpr std::uint64_t kReplicaChargeBytes = std::uint64_t{80} << 10;

MemoryBudget SharesOf(const MemorySettings& settings) {
  DECREE_CHECK(settings.total_bytes >= kMinMemoryBytes);
  const std::uint64_t percent = (settings.total_bytes - kFixedMemoryBytes) / 100;
  const std::uint64_t unflushed = std::min(30 * percent, kMaxUnflushedShareBytes);
  MemoryBudget budget;
  budget.total_bytes = settings.total_bytes;
  budget.retained_log_bytes = std::min(10 * percent, budget.retained_log_bytes);
  budget.request_bytes = std::min(20 * percent, kMaxRequestShareBytes);
  budget.pinned_bytes = 25 * percent;
  // Counted once: the queue is above the writes in progress, so only a stalled peer fills it.
  budget.peer_queue_bytes = std::min(10 * percent, budget.peer_queue_bytes);
  budget.cache_holder_bytes = std::min(2 * percent, budget.retained_log_bytes);
  // The last 5% are left for memory that the allocator holds but does not use.
  const std::uint64_t cache = 95 * percent - unflushed - budget.retained_log_bytes -
                              budget.request_bytes - budget.peer_queue_bytes -
                              budget.cache_holder_bytes;
  budget.row_cache_bytes = std::min(cache / 4, kMaxRowCacheBytes);
  budget.head_cache_bytes = cache / 5;
  budget.block_cache_bytes =
      (cache - budget.row_cache_bytes - budget.head_cache_bytes) / settings.disks;
  budget.write_buffer_bytes = std::max(unflushed / settings.disks, budget.write_buffer_bytes);
  budget.unflushed_bytes = unflushed / settings.workers;
  budget.log_tail_bytes = budget.retained_log_bytes / 4 / settings.workers;
  // Not shares of their own: these requests hold request memory here or on the node that sent them.
  budget.waiting_write_bytes = std::min(budget.request_bytes, budget.waiting_write_bytes);
  budget.batch_answer_bytes = budget.request_bytes / settings.workers;
  budget.cache_charge_bytes = kReplicaChargeBytes;
  budget.unflushed_charge_bytes = kReplicaChargeBytes;
  return budget;
}

}  // namespace

MemoryBudget SplitMemory(const MemorySettings& settings) {
  DECREE_CHECK(settings.workers > 0 && settings.disks > 0);
  const bool limited = settings.total_bytes != 0;
  MemoryBudget budget = limited ? SharesOf(settings) : MemoryBudget();
  if (settings.block_cache_bytes) {
    budget.block_cache_bytes = *settings.block_cache_bytes;
    budget.cache_charge_bytes = 0;
  }
  if (!settings.write_buffer_bytes) return budget;
  budget.write_buffer_bytes = *settings.write_buffer_bytes;
  if (!limited) return budget;
  // RocksDB takes 0 for no limit.
  const std::uint64_t copies = 2 * settings.disks;  // a write is in a memtable and in the log
  const bool bounded =
      budget.write_buffer_bytes > 0 && budget.write_buffer_bytes < kUnlimitedBytes / copies;
  budget.unflushed_bytes =
      bounded ? budget.write_buffer_bytes * copies / settings.workers : kUnlimitedBytes;
  budget.unflushed_charge_bytes = 0;
  return budget;
}

}  // namespace decree::node

// How one node's memory budget is divided among its caches and buffers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>

namespace decree::node {

inline constexpr std::uint64_t kMinMemoryBytes = std::uint64_t{128} << 20;
inline constexpr std::uint64_t kUnlimitedBytes = std::numeric_limits<std::uint64_t>::max();

// The default values are those of a node without a budget.
struct MemoryBudget {
  std::uint64_t total_bytes = 0;  // 0: no budget

  // ---- per node ----
  std::uint64_t retained_log_bytes = std::uint64_t{256} << 20;  // NodeConfig::kept_log_bytes
  std::uint64_t row_cache_bytes = std::uint64_t{32} << 20;
  std::uint64_t head_cache_bytes = std::uint64_t{48} << 20;  // store::HeadBudget
  std::uint64_t request_bytes = kUnlimitedBytes;  // large requests and responses in progress
  std::uint64_t pinned_bytes = std::uint64_t{256} << 20;       // recent writes that snapshots keep
  std::uint64_t cache_holder_bytes = std::uint64_t{64} << 20;  // which client caches which key

  // ---- per disk ----
  std::uint64_t block_cache_bytes = std::uint64_t{128} << 20;
  // RocksDB's own limit on memtables. With a budget, `unflushed_bytes` is reached first.
  std::uint64_t write_buffer_bytes = std::uint64_t{256} << 20;

  // ---- per worker ----
  // Chosen writes that are not in tables yet: log entries, row buffers and memtables.
  std::uint64_t unflushed_bytes = kUnlimitedBytes;
  std::uint64_t log_tail_bytes = kUnlimitedBytes;  // the part of the retained log that always stays
  std::uint64_t waiting_write_bytes = std::uint64_t{128} << 20;  // for the WriteBudget
  // The values that batches across shards are reading, and what a get first reserves of that.
  std::uint64_t batch_answer_bytes = std::uint64_t{256} << 20;
  std::uint32_t batch_get_bytes = 16U << 10;

  // ---- per peer ----
  std::uint64_t peer_queue_bytes = std::uint64_t{64} << 20;  // unsent consensus messages

  // ---- per replica ----
  // An open replica has a fixed cost, but the number of replicas changes while the node runs. Each
  // one therefore reduces the block cache of its disk and `unflushed_bytes` of its worker.
  std::uint64_t cache_charge_bytes = 0;
  std::uint64_t unflushed_charge_bytes = 0;
};

struct MemorySettings {
  std::uint64_t total_bytes = 0;  // 0: no budget; otherwise at least kMinMemoryBytes
  std::size_t workers = 1;
  std::size_t disks = 1;
  // Per disk. They replace their share, and leave the other shares as they are.
  std::optional<std::uint64_t> block_cache_bytes;
  std::optional<std::uint64_t> write_buffer_bytes;
};

MemoryBudget SplitMemory(const MemorySettings& settings);

}  // namespace decree::node

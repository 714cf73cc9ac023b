// What a disk counts of its own work since it was opened, for /metrics.
#pragma once

#include <cstdint>

#include "kv/base/histogram.h"
#include "kv/base/time.h"

namespace decree::store {

struct DiskCounts {
  Histogram syncs;                    // of the log: a write and an fdatasync each
  Duration running_sync{};            // how long the present one has taken so far
  std::uint64_t log_bytes = 0;        // that it took
  std::uint64_t unflushed_bytes = 0;  // rows that are in RocksDB's memory only, now
  std::uint64_t cached_bytes = 0;     // RocksDB's block cache, now
  std::uint64_t flushed_bytes = 0;    // tables written from memory
  std::uint64_t compacted_bytes = 0;  // tables written to merge others
  std::uint64_t pending_bytes = 0;    // that RocksDB is yet to merge, as of its last flush or merge
  std::uint64_t stalls = 0;           // how often a replica's rows could take no more for a while
  std::uint64_t background_reads = 0;
  std::uint64_t row_reads = 0;  // those of one row, and what they took without queueing
  Duration row_read_time{};
  std::uint64_t max_replicas = 0;  // that the limit of open files allows; 0: any number
  double background_share = 1;  // see IoPace, now
  Duration background_running{};
  Duration background_paused{};
};

}  // namespace decree::store

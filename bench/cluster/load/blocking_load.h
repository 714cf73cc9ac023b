// Threads that make one blocking call after another, as the request handlers of an application do.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "decree/client.h"
#include "kv/base/histogram.h"

namespace decree::cli {

struct BlockingLoad {
  std::span<const std::string> keys;  // chosen uniformly; all exist
  std::size_t threads = 1;
  std::chrono::duration<double> time{1};
  double puts = 0;  // share of the calls; the others are gets
  std::size_t value_bytes = 256;
};

struct BlockingFigures {
  double ops_per_s = 0;
  std::uint64_t failed = 0;
  double hit_share = 0;  // of the gets
  Histogram latency;     // of a sample, because reading the clock costs a good part of a hit
};

BlockingFigures RunBlocking(const Client& db, const BlockingLoad& load);
// Reads each key often enough for a cache to hold it.
Status WarmCache(const Client& db, std::span<const std::string> keys);
std::vector<std::string> RecordKeys(std::uint64_t count);

}  // namespace decree::cli

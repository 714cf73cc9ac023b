#include "bench/cluster/load/blocking_load.h"

#include <future>
#include <random>
#include <ranges>

#include "bench/cluster/load/bench_keys.h"
#include "client/cli/interrupt.h"
#include "kv/base/check.h"

namespace decree::cli {
namespace {

BlockingFigures RunBlockingThread(const Client& db, const BlockingLoad& load) {
  using Clock = std::chrono::steady_clock;
  constexpr int kCallsPerSample = 32;
  Random random(std::random_device{}());
  const std::string value(load.value_bytes, 'v');
  BlockingFigures figures;
  const auto call = [&] {
    const std::string& key = load.keys[random.Below(load.keys.size())];
    const bool puts = load.puts > 0 && random.Chance(load.puts);
    if (puts ? !db.Put(key, value) : !db.Get(key)) ++figures.failed;
  };
  const Clock::time_point start = Clock::now();
  Clock::time_point now = start;
  while (now - start < load.time && !Interrupted()) {
    for (int i = 1; i < kCallsPerSample && figures.failed == 0; ++i) call();
    const Clock::time_point before = Clock::now();
    call();
    now = Clock::now();
    figures.latency.Record(now - before);
    if (figures.failed != 0) return figures;  // each further call could take a whole timeout
  }
  figures.ops_per_s = static_cast<double>(figures.latency.count() * kCallsPerSample) /
                      std::chrono::duration<double>(now - start).count();
  return figures;
}

}  // namespace

BlockingFigures RunBlocking(const Client& db, const BlockingLoad& load) {
  DECREE_CHECK(!load.keys.empty());
  const CacheStatistics before = db.CacheStats();
  std::vector<std::future<BlockingFigures>> threads;
  threads.reserve(load.threads);
  for (std::size_t i = 0; i < load.threads; ++i) {
    threads.push_back(std::async(std::launch::async, [&] { return RunBlockingThread(db, load); }));
  }
  BlockingFigures sum;
  for (std::future<BlockingFigures>& thread : threads) {
    const BlockingFigures figures = thread.get();
    sum.ops_per_s += figures.ops_per_s;
    sum.failed += figures.failed;
    sum.latency.Merge(figures.latency);
  }
  const CacheStatistics after = db.CacheStats();
  const auto hits = static_cast<double>(after.hits - before.hits);
  if (hits > 0) sum.hit_share = hits / (hits + static_cast<double>(after.misses - before.misses));
  return sum;
}

Status WarmCache(const Client& db, std::span<const std::string> keys) {
  for (int pass = 0; pass < 3; ++pass) {
    for (const std::string& key : keys) {
      if (Interrupted()) return GivenUp();
      if (const Result<Value> read = db.Get(key); !read) return read.error();
    }
  }
  return {};
}

std::vector<std::string> RecordKeys(std::uint64_t count) {
  return std::views::iota(std::uint64_t{0}, count) | std::views::transform(RecordKey) |
         std::ranges::to<std::vector>();
}

}  // namespace decree::cli

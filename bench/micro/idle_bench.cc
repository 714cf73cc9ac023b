// What it costs to close the database of an idle shard, and to open it for writing again.
#include <benchmark/benchmark.h>

#include <chrono>
#include <future>
#include <memory>
#include <string>

#include "bench/micro/fresh_folder.h"
#include "kv/engine/rocksdb/database/lazy_database.h"
#include "kv/state/state_machine.h"

namespace decree {
namespace {

// Each flush adds a table, because their keys do not overlap.
bool FillIdleShard(store::LazyDatabase& database, std::int64_t flushes) {
  constexpr int kRowsPerFlush = 4000;
  const auto engine = database.OpenForWriting();
  for (std::int64_t flush = 0; engine && flush < flushes; ++flush) {
    store::RowBatch rows;
    for (int row = 0; row < kRowsPerFlush; ++row) {
      rows.push_back({"d" + std::to_string(1'000'000'000 + flush * kRowsPerFlush + row),
                      std::string(100, 'v')});
    }
    store::MachineFacts facts;
    facts.applied = Slot{1};
    if (flush + 1 == flushes) rows.push_back(store::FactsRow(facts));
    if (!(*engine)->Write(std::move(rows)) || !(*engine)->database()->Flush()) return false;
  }
  return static_cast<bool>(engine);
}

void ReopenIdleShard(benchmark::State& state) {
  using Clock = std::chrono::steady_clock;
  const FreshFolder folder;
  const store::EnginePools pools{std::make_shared<store::BackgroundPool>(1)};
  const auto database = std::make_shared<store::LazyDatabase>(
      store::LazyDatabase::Options{
          folder.path(), folder.path(),
          std::make_shared<store::RocksShared>(store::RocksSharedOptions{}), pools,
          std::make_shared<store::RowsUse>()},
      nullptr, nullptr);
  if (!FillIdleShard(*database, state.range(0))) return state.SkipWithError("a write failed");
  const auto await_jobs = [&pools] {
    std::promise<void> done;
    pools.jobs->Submit(nullptr, [&done] { done.set_value(); });
    done.get_future().wait();
  };
  std::chrono::nanoseconds now{0};
  std::chrono::duration<double, std::milli> closing{0};
  for ([[maybe_unused]] auto iteration : state) {
    const auto began = Clock::now();
    while (database->layers().writable) {
      database->CloseIfIdle(now += store::kFlushAndCloseDatabaseAfter);
      await_jobs();
    }
    const auto closed = Clock::now();
    if (!database->OpenForWriting()) return state.SkipWithError("the database does not open");
    state.SetIterationTime(std::chrono::duration<double>(Clock::now() - closed).count());
    closing += closed - began;
    await_jobs();
  }
  state.counters["close_ms"] = {closing.count(), benchmark::Counter::kAvgIterations};
  pools.jobs->Stop();
}
BENCHMARK(ReopenIdleShard)->Arg(1)->Arg(50)->UseManualTime()->Unit(benchmark::kMillisecond);

}  // namespace
}  // namespace decree

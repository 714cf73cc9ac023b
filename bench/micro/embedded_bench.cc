// An embedded node beside RocksDB, LMDB and SQLite. The cases Peers/WORKLOAD/STORE use blocking
// calls; DECREE_BENCH_KEYS sets their size, and DECREE_BENCH_ROUNDS how often the stores take
// turns. bench/large.py reads the cases by name.
#include <benchmark/benchmark.h>

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <map>
#include <semaphore>
#include <utility>

#include "bench/micro/stores/decree_store.h"
#include "bench/micro/stores/loaded_store.h"

namespace decree::bench {
namespace {

constexpr std::size_t kHotKeys = 10'000;
constexpr std::size_t kIteratedRows = 20'000;

std::size_t FromEnvironment(const char* name, std::size_t least) {
  const char* text = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): before main
  return std::max<std::size_t>(least, text != nullptr ? std::strtoull(text, nullptr, 10) : 0);
}
const std::size_t kStoredKeys = FromEnvironment("DECREE_BENCH_KEYS", kHotKeys + kIteratedRows);

std::string AnyKey() { return NumberedKey(RandomWord() % (kStoredKeys - kIteratedRows)); }
std::string HotKey() { return NumberedKey(RandomWord() % kHotKeys * (kStoredKeys / kHotKeys)); }
std::string EarlyKey() { return NumberedKey(RandomWord() % kHotKeys); }
Keys SomeKeys(std::size_t count, std::string (*draw)()) {
  Keys keys(count);
  for (auto key = keys.begin(); key != keys.end();) {
    *key = draw();
    if (std::find(keys.begin(), key, *key) == key) ++key;  // a batch writes no key twice
  }
  return keys;
}

struct Workload {
  const char* name;
  int threads;
  std::int64_t items;  // of one call
  void (*run)(Store&);
};

template <std::string (*kDraw)()>
void GetOne(Store& store) {
  Require(store.Get(kDraw()), "find a key");
}
template <std::string (*kDraw)()>
void PutOne(Store& store) {
  store.Write({kDraw()});
}
template <std::string (*kDraw)(), std::size_t kRows>
void ScanRows(Store& store) {
  Require(store.Scan(kDraw(), kRows) == kRows, "scan all rows");
}

// Reads come first, so that all stores are measured in the state that loading has left.
const Workload kWorkloads[] = {
    {"get-hot", 1, 1, GetOne<HotKey>},
    {"get-hot-x2", 2, 1, GetOne<HotKey>},
    {"multiget-hot", 1, 10, [](Store& s) { s.GetMany(SomeKeys(10, HotKey)); }},
    {"scan-1-hot", 1, 1, ScanRows<EarlyKey, 1>},
    {"get", 1, 1, GetOne<AnyKey>},
    {"get-missing", 1, 1, [](Store& s) { Require(!s.Get(AnyKey() + "x"), "miss a key"); }},
    {"scan-50", 1, 1, ScanRows<AnyKey, 50>},
    {"iterate", 1, kIteratedRows, ScanRows<AnyKey, kIteratedRows>},
    {"read-95-x4", 4, 1,
     [](Store& s) { RandomWord() % 20 == 0 ? PutOne<HotKey>(s) : GetOne<HotKey>(s); }},
    {"put", 1, 1, PutOne<AnyKey>},
    {"put-x16", 16, 1, PutOne<AnyKey>},
    {"transfer", 1, 1, [](Store& s) { s.Update(SomeKeys(2, AnyKey)); }},
    {"batch-100", 1, 100, [](Store& s) { s.Write(SomeKeys(100, AnyKey)); }},
};

struct Contender {
  const char* name;
  std::unique_ptr<Store> (*open)(const std::string&);
  std::size_t keys = kStoredKeys;
};

template <std::uint32_t kShards, std::size_t kNodes>
std::unique_ptr<Store> OpenDecree(const std::string& directory) {
  return std::make_unique<DecreeStore>(directory, kShards, kNodes);
}

const Contender kContenders[] = {
    {"decree-1", OpenDecree<1, 1>}, {"rocksdb", OpenRocksStore},  {"decree-64", OpenDecree<64, 1>},
    {"decree-4", OpenDecree<4, 1>}, {"trio-4", OpenDecree<4, 3>},
#ifdef DECREE_WITH_LMDB
    {"lmdb", OpenLmdbStore},
#endif
#ifdef DECREE_WITH_SQLITE
    {"sqlite", OpenSqliteStore},
#endif
};
const Contender kSmallDecree{"small-decree", OpenDecree<64, 1>, kHotKeys};
const Contender kSmallRocks{"small-rocksdb", OpenRocksStore, kHotKeys};

// A store is loaded at its first use and stays open until main ends, as a thread-local of the main
// thread. That is destroyed before RocksDB's static objects.
thread_local std::map<const Contender*, LoadedStore> open_stores;
Store* current_store =
    nullptr;  // the other threads wait at the start of their loop until it is set

void SelectStore(const benchmark::State& state, const Contender& contender) {
  if (state.thread_index() != 0) return;
  auto& loaded = open_stores.try_emplace(&contender, contender.open, contender.keys).first->second;
  if (std::exchange(current_store, &loaded.store()) != &loaded.store()) loaded.Settle();
}

void RunWorkload(benchmark::State& state, const Contender* contender, const Workload& workload) {
  SelectStore(state, *contender);
  for ([[maybe_unused]] auto iteration : state) workload.run(*current_store);
  state.SetItemsProcessed(state.iterations() * workload.items);
}

// One thread keeps state.range(0) asynchronous calls in flight.
void RunInFlight(benchmark::State& state, bool puts) {
  SelectStore(state, kSmallDecree);
  const Client& db = static_cast<DecreeStore*>(current_store)->client();
  std::counting_semaphore<> free(state.range(0));
  std::atomic<bool> failed{false};
  const auto done = [&](const auto& result) {
    if (!result) failed = true;
    free.release();
  };
  for ([[maybe_unused]] auto iteration : state) {
    free.acquire();
    puts ? db.AsyncPut(EarlyKey(), RandomValue(), done) : db.AsyncGet(EarlyKey(), done);
  }
  for (std::int64_t i = 0; i < state.range(0); ++i) free.acquire();
  if (failed) state.SkipWithError("a request failed");
  state.SetItemsProcessed(state.iterations());
}

// Reads the first row from a key on, as a port of RocksDB's Seek does. state.range(0) is the limit.
void RunSeek(benchmark::State& state, const Contender* contender) {
  SelectStore(state, *contender);
  const Client& db = static_cast<DecreeStore*>(current_store)->client();
  const auto limit = static_cast<std::uint32_t>(state.range(0));
  for ([[maybe_unused]] auto iteration : state) {
    RowRange rows = db.Rows({.start = AnyKey(),
                             .limit = limit,
                             .read = {std::chrono::minutes(1), Consistency::kPerShard}});
    Require(rows.begin() != rows.end() && (*rows.begin()).has_value(), "seek a key");
  }
}

template <class... Arguments>
auto* AddCase(const std::string& name, Arguments... arguments) {
  // NOLINTNEXTLINE(clang-analyzer-cplusplus.NewDeleteLeaks): the library owns it
  return benchmark::RegisterBenchmark(name.c_str(), arguments...)
      ->MeasureProcessCPUTime()
      ->UseRealTime();
}

bool AddEmbeddedCases() {
  const Workload get{"", 1, 1, GetOne<EarlyKey>};
  const Workload put{"", 1, 1, PutOne<EarlyKey>};
  AddCase("EmbeddedPut", RunInFlight, true)->ArgName("in_flight")->Arg(1)->Arg(64);
  AddCase("EmbeddedGet", RunInFlight, false)->ArgName("in_flight")->Arg(1)->Arg(64);
  AddCase("EmbeddedBlockingGet", RunWorkload, &kSmallDecree, get);
  AddCase("RocksAlone/Get", RunWorkload, &kSmallRocks, get);
  AddCase("RocksAlone/SyncedPut", RunWorkload, &kSmallRocks, put)->Threads(1)->Threads(64);
  for (const Contender& contender : kContenders) {
    const std::string name = contender.name;
    if (name != "decree-1" && name != "decree-64") continue;
    AddCase("EmbeddedSeek/" + name, RunSeek, &contender)->Arg(1)->Arg(ScanOptions().limit);
  }
  for (const Workload& workload : kWorkloads) {
    for (std::size_t round = 0; round < FromEnvironment("DECREE_BENCH_ROUNDS", 1); ++round) {
      for (const Contender& contender : kContenders) {
        const std::string name = std::string("Peers/") + workload.name + "/" + contender.name;
        AddCase(name + "/round:" + std::to_string(round), RunWorkload, &contender, workload)
            ->Threads(workload.threads);
      }
    }
  }
  return true;
}
[[maybe_unused]] const bool kEmbeddedCasesAdded = AddEmbeddedCases();

}  // namespace
}  // namespace decree::bench

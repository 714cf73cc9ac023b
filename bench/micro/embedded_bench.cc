// A node inside this process, one replica, all durable, beside RocksDB alone: puts of 256 bytes and
// gets from memory. Decree has them in flight from one thread, RocksDB from as many threads.
#include <benchmark/benchmark.h>
#include <rocksdb/db.h>

#include <atomic>
#include <cstddef>
#include <memory>
#include <semaphore>
#include <string>

#include "bench/micro/fresh_folder.h"
#include "decree/node.h"
#include "kv/engine/rocksdb/rocks_shared.h"

namespace decree {
namespace {

constexpr std::size_t kKeys = 10'000;
constexpr std::ptrdiff_t kMostInFlight = 1024;

std::string KeyOf(std::size_t number) { return "key" + std::to_string(number * 7919 % kKeys); }
const std::string& ValueOf256() {
  static const std::string value(256, 'v');
  return value;
}

// So many requests at a time; answers come on a thread of the node.
class Flight {
 public:
  explicit Flight(std::int64_t places) : places_(places), free_(places) {}
  void Begin() { free_.acquire(); }
  void End(bool ok) {
    if (!ok) ++failed_;
    free_.release();
  }
  bool Land() {  // waits for all of them
    for (std::int64_t i = 0; i < places_; ++i) free_.acquire();
    return failed_ == 0;
  }

 private:
  const std::int64_t places_;
  std::counting_semaphore<kMostInFlight> free_;
  std::atomic<std::uint64_t> failed_{0};
};

std::unique_ptr<Node> OpenNode(const std::string& path) {
  NodeOptions options;
  options.dirs = {path};
  auto node = Node::Open(options);
  return node ? std::move(*node) : nullptr;
}

bool Fill(Client& db) {
  std::vector<KeyWrite> writes;
  for (std::size_t i = 0; i < kKeys; ++i) {
    KeyWrite write;
    write.key = KeyOf(i);
    write.value = ValueOf256();
    writes.push_back(std::move(write));
  }
  for (const auto& written : db.MultiWrite(std::move(writes))) {
    if (!written) return false;
  }
  return true;
}

template <class Start>
void InFlight(benchmark::State& state, Start start) {
  const FreshFolder folder;
  const auto node = OpenNode(folder.path());
  if (!node) return state.SkipWithError("cannot open the node");
  Client db = node->client();
  if (!Fill(db)) return state.SkipWithError("cannot load the initial keys");
  Flight flight(state.range(0));
  std::size_t number = 0;
  for (auto _ : state) {
    flight.Begin();
    start(db, KeyOf(++number), flight);
  }
  if (!flight.Land()) state.SkipWithError("a request failed");
  state.SetItemsProcessed(state.iterations());
}

void EmbeddedPut(benchmark::State& state) {
  InFlight(state, [](Client& db, const std::string& key, Flight& flight) {
    db.AsyncPut(key, ValueOf256(), [&flight](const Result<Version>& put) { flight.End(!!put); });
  });
}
BENCHMARK(EmbeddedPut)
    ->ArgName("in_flight")
    ->Arg(1)
    ->Arg(64)
    ->MeasureProcessCPUTime()
    ->UseRealTime();

void EmbeddedGet(benchmark::State& state) {
  InFlight(state, [](Client& db, const std::string& key, Flight& flight) {
    db.AsyncGet(key, [&flight](const Result<Value>& got) { flight.End(!!got); });
  });
}
BENCHMARK(EmbeddedGet)
    ->ArgName("in_flight")
    ->Arg(1)
    ->Arg(64)
    ->MeasureProcessCPUTime()
    ->UseRealTime();

// The thread that asks does the read.
void EmbeddedBlockingGet(benchmark::State& state) {
  const FreshFolder folder;
  const auto node = OpenNode(folder.path());
  if (!node) return state.SkipWithError("cannot open the node");
  Client db = node->client();
  if (!Fill(db)) return state.SkipWithError("cannot load the initial keys");
  std::size_t number = 0;
  for (auto _ : state) {
    if (!db.Get(KeyOf(++number))) return state.SkipWithError("a get failed");
  }
  state.SetItemsProcessed(state.iterations());
}
BENCHMARK(EmbeddedBlockingGet)->MeasureProcessCPUTime()->UseRealTime();

// One database for all threads of a run.
class RocksAlone : public benchmark::Fixture {
 public:
  using Fixture::SetUp;
  using Fixture::TearDown;
  void SetUp(benchmark::State& state) override {
    if (state.thread_index() != 0) return;
    folder_ = std::make_unique<FreshFolder>();
    rocksdb::Options options;
    options.create_if_missing = true;
    const auto opened =
        store::OpenRocks(options, folder_->path(), store::RocksAccess::kReadWrite, &db_);
    if (!opened.ok()) return;
    for (std::size_t i = 0; i < kKeys; ++i) db_->Put({}, KeyOf(i), ValueOf256());
  }
  void TearDown(benchmark::State& state) override {
    if (state.thread_index() != 0) return;
    db_.reset();
    folder_.reset();
  }

 protected:
  std::unique_ptr<FreshFolder> folder_;
  std::unique_ptr<rocksdb::DB> db_;
};

BENCHMARK_DEFINE_F(RocksAlone, SyncedPut)(benchmark::State& state) {
  rocksdb::WriteOptions synced;
  synced.sync = true;
  auto number = static_cast<std::size_t>(state.thread_index()) * 1000;
  for (auto _ : state) {
    if (!db_ || !db_->Put(synced, KeyOf(++number), ValueOf256()).ok()) {
      return state.SkipWithError("a put failed");
    }
  }
  state.SetItemsProcessed(state.iterations());
}
BENCHMARK_REGISTER_F(RocksAlone, SyncedPut)
    ->Threads(1)
    ->Threads(64)
    ->MeasureProcessCPUTime()
    ->UseRealTime();

BENCHMARK_DEFINE_F(RocksAlone, Get)(benchmark::State& state) {
  std::string value;
  std::size_t number = 0;
  for (auto _ : state) {
    if (!db_ || !db_->Get({}, KeyOf(++number), &value).ok()) {
      return state.SkipWithError("a get failed");
    }
  }
  state.SetItemsProcessed(state.iterations());
}
BENCHMARK_REGISTER_F(RocksAlone, Get)->MeasureProcessCPUTime()->UseRealTime();

}  // namespace
}  // namespace decree

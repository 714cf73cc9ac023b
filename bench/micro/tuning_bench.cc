// What RocksDB's options cost one replica: process CPU time per overwrite, which includes reading
// the old row, flushes and compactions. Each case changes one option of RocksShared::RowOptions.
#include <benchmark/benchmark.h>
#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "bench/micro/fresh_folder.h"
#include "kv/base/random.h"
#include "kv/engine/rocksdb/rocks_shared.h"

namespace decree {
namespace {

constexpr std::size_t kTunedValueBytes = 256;
constexpr std::size_t kTunedBatchRows = 512;  // as a row buffer passes them on
constexpr std::size_t kTunedFlushBatches = 16;

class TunedDatabase {
 public:
  TunedDatabase() : shared_({.block_cache_bytes = std::uint64_t{1} << 30}) {}

  rocksdb::Status Open(const std::string& changes) {
    rocksdb::Options options;
    rocksdb::Status parsed = rocksdb::GetOptionsFromString(shared_.RowOptions(), changes, &options);
    if (!parsed.ok()) return parsed;
    options.create_if_missing = true;
    return store::OpenRocks(options, folder_.path(), store::RocksAccess::kReadWrite, &db_);
  }

  // Writes one batch, and reads each old row first if `read`.
  bool Write(std::vector<std::uint64_t> keys, bool read) {
    std::ranges::sort(keys);
    rocksdb::WriteBatch batch;
    std::string value(kTunedValueBytes, '\0');
    for (const std::uint64_t number : keys) {
      const std::string key = "key" + std::to_string(1'000'000'000 + number);
      if (read && !db_->Get(rocksdb::ReadOptions(), key, &value).ok()) return false;
      for (std::size_t at = 0; at < value.size(); at += sizeof(std::uint64_t)) {
        const std::uint64_t word = random_.Next();
        std::memcpy(&value[at], &word, sizeof word);
      }
      if (!batch.Put(key, value).ok()) return false;
    }
    rocksdb::WriteOptions options;
    options.disableWAL = true;
    return db_->Write(options, &batch).ok();
  }

  // Waits for the compactions too, which a replica at a usual write rate keeps up with.
  bool Flush() {
    if (!shared_.Flush(*db_).ok()) return false;
    // Runs what is scheduled and returns. Universal compaction may stay "pending" for ever.
    return db_->PauseBackgroundWork().ok() && db_->ContinueBackgroundWork().ok();
  }

  bool Fill(std::uint64_t count) {
    std::vector<std::uint64_t> keys;
    for (std::uint64_t key = 0; key < count; ++key) {
      keys.push_back(key);
      if (keys.size() < kTunedBatchRows && key + 1 < count) continue;
      if (!Write(std::exchange(keys, {}), false)) return false;
    }
    return db_->CompactRange({}, nullptr, nullptr).ok();
  }

  double compacted_bytes() const { return static_cast<double>(shared_.counts().compacted_bytes()); }
  std::uint64_t Number(const std::string& property) const {
    std::uint64_t value = 0;
    return db_->GetIntProperty(property, &value) ? value : 0;
  }

 private:
  const FreshFolder folder_;
  const store::RocksShared shared_;
  std::unique_ptr<rocksdb::DB> db_;
  Random random_{1};
};

// An iteration writes the rows of one flush. The argument is the number of keys. A leader reads the
// old rows, so a third of the batches do.
void Overwrite(benchmark::State& state, const char* changes, double flush_factor) {
  const auto count = static_cast<std::uint64_t>(state.range(0));
  TunedDatabase database;
  if (!database.Open(changes).ok() || !database.Fill(count)) {
    return state.SkipWithError("cannot fill the database");
  }
  Random random(2);
  const double compacted = database.compacted_bytes();
  std::vector<std::uint64_t> keys(kTunedBatchRows);
  const auto per_flush = static_cast<std::size_t>(kTunedFlushBatches * flush_factor);
  std::size_t batches = 0;
  double peak_bytes = 0;
  for ([[maybe_unused]] auto iteration : state) {
    for (std::size_t i = 0; i < per_flush; ++i) {
      std::ranges::generate(keys, [&] { return random.Below(count); });
      if (!database.Write(keys, ++batches % 3 == 0)) return state.SkipWithError("a write failed");
    }
    if (!database.Flush()) return state.SkipWithError("a flush failed");
    peak_bytes =
        std::max(peak_bytes,
                 static_cast<double>(database.Number(rocksdb::DB::Properties::kTotalSstFilesSize)));
  }
  const auto rows = static_cast<double>(batches * kTunedBatchRows);
  state.counters["rows_per_cpu_s"] = {rows, benchmark::Counter::kIsRate};
  state.counters["compacted_per_byte"] =
      (database.compacted_bytes() - compacted) / rows / kTunedValueBytes;
  state.counters["space_per_byte"] = peak_bytes / static_cast<double>(count * kTunedValueBytes);
}

// Newer versions of Google Benchmark have moved this class to another namespace.
using Cases =
    decltype(benchmark::RegisterBenchmark("", static_cast<void (*)(benchmark::State&)>(nullptr)));

// One of 64 shards holds this many of 5 million keys.
void SmallShard(Cases cases) {
  cases->Arg(78'125)->MeasureProcessCPUTime()->Unit(benchmark::kMillisecond);
}
// And about as many bytes as with 50 million values of 100 bytes.
void BothShards(Cases cases) { cases->Apply(SmallShard)->Arg(400'000); }

BENCHMARK_CAPTURE(Overwrite, current, "", 1)->Apply(BothShards);
BENCHMARK_CAPTURE(Overwrite, level1_128MiB,
                  "max_bytes_for_level_base=134217728;target_file_size_base=33554432;"
                  "target_file_size_multiplier=1",
                  1)
    ->Apply(BothShards);
BENCHMARK_CAPTURE(Overwrite, quarter_flush, "", 0.25)->Apply(SmallShard);
BENCHMARK_CAPTURE(Overwrite, half_flush, "", 0.5)->Apply(SmallShard);
BENCHMARK_CAPTURE(Overwrite, double_flush, "", 2)->Apply(SmallShard);
BENCHMARK_CAPTURE(Overwrite, level0_8_tables, "level0_file_num_compaction_trigger=8", 1)
    ->Apply(SmallShard);
BENCHMARK_CAPTURE(Overwrite, universal, "compaction_style=kCompactionStyleUniversal", 1)
    ->Apply(SmallShard);
BENCHMARK_CAPTURE(Overwrite, uncompressed, "compression=kNoCompression", 1)->Apply(SmallShard);
BENCHMARK_CAPTURE(Overwrite, indexes_outside_cache,
                  "block_based_table_factory={cache_index_and_filter_blocks=false}", 1)
    ->Apply(SmallShard);
BENCHMARK_CAPTURE(Overwrite, flushes_cached,
                  "block_based_table_factory={prepopulate_block_cache=kFlushOnly}", 1)
    ->Apply(SmallShard);

}  // namespace
}  // namespace decree

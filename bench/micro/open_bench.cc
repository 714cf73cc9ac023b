// The cost of an empty embedded store with default options, beside that of an empty RocksDB.
// bench/large.py reads these cases and their counters by name.
#include <benchmark/benchmark.h>
#include <rocksdb/db.h>
#include <sys/stat.h>

#include <chrono>
#include <filesystem>
#include <iterator>
#include <memory>
#include <string>

#include "bench/micro/fresh_folder.h"
#include "decree/node.h"
#include "kv/engine/rocksdb/rocks_shared.h"

namespace decree {
namespace {

using OpenClock = std::chrono::steady_clock;

double SecondsSinceOpenBegan(OpenClock::time_point start) {
  return std::chrono::duration<double>(OpenClock::now() - start).count();
}

double CountOpenDescriptors() {
  return static_cast<double>(std::distance(std::filesystem::directory_iterator("/proc/self/fd"),
                                           std::filesystem::directory_iterator()));
}

// Counts blocks, because preallocated space is not part of a file's size.
double AllocatedBytesUnder(const std::string& directory) {
  double bytes = 0;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(directory)) {
    struct stat status = {};
    if (lstat(entry.path().c_str(), &status) != 0) continue;  // deleted meanwhile
    bytes += 512 * static_cast<double>(status.st_blocks);
  }
  return bytes;
}

void OpenEmptyNode(benchmark::State& state) {
  for ([[maybe_unused]] auto iteration : state) {
    const FreshFolder folder;
    NodeOptions options;
    options.dirs = {folder.path()};
    const double descriptors = CountOpenDescriptors();
    const auto start = OpenClock::now();
    const auto node = Node::Open(options);
    state.SetIterationTime(SecondsSinceOpenBegan(start));
    if (!node) return state.SkipWithError("cannot open the node");
    // Once the store answers, whatever it opens in the background is counted too.
    const auto got = (*node)->client().Get("absent");
    if (got || got.error() != Errc::kNotFound) return state.SkipWithError("a get failed");
    state.counters["descriptors"] = CountOpenDescriptors() - descriptors;
    state.counters["disk_bytes"] = AllocatedBytesUnder(folder.path());
  }
}
BENCHMARK(OpenEmptyNode)->Iterations(1)->UseManualTime()->Unit(benchmark::kMillisecond);

void OpenEmptyRocks(benchmark::State& state) {
  for ([[maybe_unused]] auto iteration : state) {
    const FreshFolder folder;
    rocksdb::Options options;
    options.create_if_missing = true;
    std::unique_ptr<rocksdb::DB> db;
    const auto start = OpenClock::now();
    const auto status =
        store::OpenRocks(options, folder.path(), store::RocksAccess::kReadWrite, &db);
    state.SetIterationTime(SecondsSinceOpenBegan(start));
    if (!status.ok()) return state.SkipWithError("cannot open RocksDB");
  }
}
BENCHMARK(OpenEmptyRocks)->Iterations(1)->UseManualTime()->Unit(benchmark::kMillisecond);

}  // namespace
}  // namespace decree

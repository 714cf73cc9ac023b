// The cost of an empty embedded store with default options, beside that of an empty RocksDB,
// and the cost of reopening a store many times.
// bench/large.py reads these cases and their counters by name.
#include <benchmark/benchmark.h>
#include <rocksdb/db.h>
#include <sys/stat.h>

#include <chrono>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>
#include <optional>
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

// Counts the bytes of write calls. The kernel's `write_bytes` counts a whole folio of the page
// cache for each small append.
double BytesWrittenByProcess() {
  std::ifstream counters("/proc/self/io");
  std::string name;
  for (double value = 0; counters >> name >> value;) {
    if (name == "wchar:") return value;
  }
  return 0;
}

struct ReopenCost {
  double cpu_ms = 0;  // of all threads
  double written_bytes = 0;
};

std::optional<ReopenCost> OpenPutAndClose(const std::string& directory) {
  const double written = BytesWrittenByProcess();
  const std::clock_t start = std::clock();
  NodeOptions options;
  options.dirs = {directory};
  auto node = Node::Open(options);
  if (!node || !(*node)->client().Put("key", "value")) return std::nullopt;
  node->reset();
  return ReopenCost{1000 * static_cast<double>(std::clock() - start) / CLOCKS_PER_SEC,
                    BytesWrittenByProcess() - written};
}

void ReopenNode(benchmark::State& state) {
  constexpr int kRuns = 120;
  for ([[maybe_unused]] auto iteration : state) {
    const FreshFolder used;
    std::optional<ReopenCost> last = ReopenCost{};
    for (int run = 0; run < kRuns && last; ++run) last = OpenPutAndClose(used.path());
    // Measured right afterwards, so that the load of the machine is the same for both.
    const FreshFolder fresh;
    const std::optional<ReopenCost> first = OpenPutAndClose(fresh.path());
    if (!first || !last) return state.SkipWithError("an open or a put failed");
    if (last->written_bytes == 0) return state.SkipWithError("cannot read /proc/self/io");
    state.counters["first_cpu_ms"] = first->cpu_ms;
    state.counters["last_cpu_ms"] = last->cpu_ms;
    state.counters["last_written_bytes"] = last->written_bytes;
  }
}
BENCHMARK(ReopenNode)->Iterations(1)->Unit(benchmark::kMillisecond);

}  // namespace
}  // namespace decree

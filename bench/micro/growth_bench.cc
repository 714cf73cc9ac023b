// Hot gets of one embedded member while its cluster of 16 shards grows from three nodes to six. A
// second cluster stays at three, and the two take turns.
#include <benchmark/benchmark.h>
#include <sys/resource.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <future>

#include "bench/micro/fresh_folder.h"
#include "bench/micro/stores/decree_store.h"

namespace decree::bench {
namespace {

constexpr std::size_t kGrowthKeys = 10'000;

struct GetCounts {
  double gets = 0;
  double sleeps = 0;  // a get sleeps unless it is answered on the calling thread
  double seconds = 0;
};

double Sleeps() {
  rusage usage{};
  getrusage(RUSAGE_THREAD, &usage);
  return static_cast<double>(usage.ru_nvcsw);  // NOLINT(cppcoreguidelines-pro-type-union-access)
}

void GetFor(std::chrono::milliseconds length, Store& store, GetCounts& counts) {
  using Clock = std::chrono::steady_clock;
  const Clock::time_point began = Clock::now();
  counts.sleeps -= Sleeps();
  for (; Clock::now() < began + length; counts.gets += 100) {
    for (int i = 0; i < 100; ++i)
      Require(store.Get(std::to_string(RandomWord() % kGrowthKeys)), "find a key");
  }
  counts.sleeps += Sleeps();
  counts.seconds += std::chrono::duration<double>(Clock::now() - began).count();
}

void GrowthGets(benchmark::State& state) {
  const std::array<FreshFolder, 2> folders;
  DecreeStore three(folders[0].path(), 16, 3);
  DecreeStore growing(folders[1].path(), 16, 3, state.range(0) != 0);
  Keys keys(kGrowthKeys);
  for (std::size_t i = 0; i < keys.size(); ++i) keys[i] = std::to_string(i);
  GetCounts warm_up;
  GetCounts joining;
  GetCounts at_three;
  GetCounts at_six;
  for (Store* store : {&three, &growing}) {
    store->Load(keys);
    GetFor(std::chrono::seconds(1), *store, warm_up);
  }
  for ([[maybe_unused]] auto iteration : state) {
    const std::chrono::milliseconds turn(200);
    auto grown = std::async(std::launch::async, [&] { growing.GrowTo(6); });
    while (grown.wait_for(std::chrono::seconds(0)) != std::future_status::ready)
      GetFor(turn, growing, joining);
    grown.get();
    for (int round = 0; round < 8; ++round) {
      GetFor(turn, three, at_three);
      GetFor(turn, growing, at_six);
    }
  }
  state.counters["three_per_s"] = at_three.gets / at_three.seconds;
  state.counters["six_per_s"] = at_six.gets / at_six.seconds;
  state.counters["local_during_join"] = 1 - joining.sleeps / std::max(joining.gets, 1.0);
  state.counters["local_at_six"] = 1 - at_six.sleeps / at_six.gets;
}
BENCHMARK(GrowthGets)->ArgName("all_shards")->DenseRange(0, 1)->Iterations(1)->UseRealTime();

}  // namespace
}  // namespace decree::bench

// From a proposal to its being chosen: the core alone, and three replicas with real logs.
#include <benchmark/benchmark.h>
#include <sys/resource.h>

#include <deque>
#include <memory>
#include <vector>

#include "bench/micro/disk_quorum.h"

namespace decree::consensus {
namespace {

// Three replicas on one thread, whose messages arrive and whose records are durable at once.
class OneThread : public LoneGroup::World {
 public:
  explicit OneThread(LoneGroupOptions options) {
    Config genesis;
    genesis.epoch = Epoch{1};
    genesis.start = Slot{1};
    for (std::uint32_t i = 1; i <= 3; ++i) genesis.voters.push_back({ReplicaId{i}, NodeId{i}});
    for (std::uint32_t i = 1; i <= 3; ++i) {
      const ReplicaKey key{ShardId{0}, ReplicaId{i}};
      groups_.push_back(std::make_unique<LoneGroup>(*this, key, genesis, options));
    }
    for (auto& group : groups_) group->Start();
  }

  bool Elect() {
    for (int i = 0; i < 10'000 && !groups_[0]->leads(); ++i) {
      now_ = now_ + 1ms;
      groups_[0]->TickIfDue();
      Step(100);
    }
    return groups_[0]->leads();
  }
  // Carries out so many things that wait.
  void Step(int count) {
    for (; count > 0 && !tasks_.empty(); --count) {
      const auto task = std::move(tasks_.front());
      tasks_.pop_front();
      task();
    }
  }
  std::uint64_t chosen() const { return groups_[0]->chosen(); }

  Instant Now() override { return now_; }
  void Persist(ReplicaKey, consensus::Persist, std::function<void()> done) override {
    tasks_.push_back(std::move(done));
  }
  void Trim(ReplicaKey, Slot) override {}
  void Send(Envelope envelope) override {
    tasks_.push_back([this, shared = std::make_shared<Envelope>(std::move(envelope))] {
      groups_[shared->to.id.value - 1]->Receive(std::move(*shared));
    });
  }

 private:
  Instant now_{};
  std::deque<std::function<void()>> tasks_;
  std::vector<std::unique_ptr<LoneGroup>> groups_;
};

// What the protocol itself costs: processor time of all three replicas for one slot.
void ProposeToChosen(benchmark::State& state) {
  OneThread world({.under_way = 1, .batched = false});
  if (!world.Elect()) return state.SkipWithError("no leader");
  for (auto _ : state) {
    for (const std::uint64_t before = world.chosen(); world.chosen() == before;) world.Step(1);
  }
}
BENCHMARK(ProposeToChosen);

double CpuSeconds() {
  rusage use{};
  getrusage(RUSAGE_SELF, &use);
  const auto seconds = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
  };
  return seconds(use.ru_utime) + seconds(use.ru_stime);
}

// Values of 256 bytes chosen by three replicas on three threads, each with a log on disk: no
// client, no network, no rows. `under_way` is of all groups together.
void ChosenOnDisk(benchmark::State& state) {
  constexpr std::uint64_t kValues = 512;  // an iteration
  const auto groups = static_cast<std::uint32_t>(state.range(0));
  const auto under_way = static_cast<std::size_t>(state.range(1));
  DiskQuorum quorum(groups, {.under_way = under_way / groups, .batched = state.range(2) != 0});
  if (!quorum.Start()) return state.SkipWithError("cannot open the disks or elect leaders");
  const double before = CpuSeconds();
  for (auto _ : state) quorum.AwaitChosen(kValues);
  const double spent = CpuSeconds() - before;
  const Histogram latency = quorum.Stop();
  const auto values = static_cast<double>(state.iterations()) * kValues;
  state.SetItemsProcessed(state.iterations() * static_cast<std::int64_t>(kValues));
  state.counters["p50_us"] = static_cast<double>(latency.Percentile(50)) / 1e3;
  state.counters["p99_us"] = static_cast<double>(latency.Percentile(99)) / 1e3;
  state.counters["cpu_us"] = spent * 1e6 / values;
}
BENCHMARK(ChosenOnDisk)
    ->ArgNames({"groups", "under_way", "batched"})
    ->Args({1, 1, 0})
    ->Args({1, 64, 1})
    ->Args({1, 64, 0})
    ->Args({1, 1024, 1})
    ->Args({64, 64, 1})
    ->Args({64, 1024, 1})
    ->UseRealTime()
    ->Unit(benchmark::kMillisecond);

}  // namespace
}  // namespace decree::consensus

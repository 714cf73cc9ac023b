#include "tests/sim/checkers/watch_resume.h"

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "tests/sim/env/cluster.h"

namespace decree::sim {
namespace {

constexpr char kBusyKey[] = "state";
constexpr std::size_t kPutsPerSecond = 10;

struct TakenStream {
  std::shared_ptr<const WatchSpec> spec;
  std::vector<WatchItemKind> kinds;
  std::uint64_t cursor = 0;  // of the last item
};

void KeepTaking(Cluster& cluster, MachineId at, const std::shared_ptr<TakenStream>& stream) {
  const auto done = [&cluster, at, stream](const OperationResult& result) {
    if (result.code != Errc::kOk) return;
    for (const auto& [item, cursor] : result.watch.entries) {
      stream->kinds.push_back(item->kind);
      stream->cursor = cursor;
    }
    KeepTaking(cluster, at, stream);
  };
  cluster.Start(at, {.kind = OperationKind::kWatch, .watch = stream->spec, .timeout = 10s}, done);
}

std::shared_ptr<TakenStream> WatchAWhile(Cluster& cluster, WatchSpec spec) {
  auto stream = std::make_shared<TakenStream>();
  stream->spec = std::make_shared<const WatchSpec>(std::move(spec));
  KeepTaking(cluster, cluster.AnyUp().value_or(1), stream);
  cluster.world().RunFor(3 * kSeconds);
  return stream;
}

void ChangeLeaders(Cluster& cluster, BeforeResume how) {
  const ShardId shard = cluster.ranges().Locate(kBusyKey);
  if (how == BeforeResume::kFailover) cluster.node(cluster.LeaderOf(shard).value_or(1)).Crash();
  if (how == BeforeResume::kSplit) {
    cluster.Admin(1, "POST", "/v1/admin/shards/" + ToString(shard) + ":split");
  }
  if (how == BeforeResume::kRestart) {
    for (const MachineId id : cluster.Members()) cluster.node(id).Crash();
    cluster.BootAll();
  }
  cluster.world().RunFor(3 * kSeconds);
}

}  // namespace

std::string CheckCaughtUpResume(std::uint64_t seed, BeforeResume before) {
  World world(seed);
  // The history has room for less than two seconds of the puts.
  Cluster cluster(world, {.network = {.ordered = true},
                          .splits = true,
                          .sessions = {.unscaled_depth = 0},
                          .history = {.bytes = 18'000}});
  while (cluster.size() < 3) {
    cluster.Add().JumpWall(world.Between(0, 300));
    if (!cluster.WaitReady(10 * kSeconds)) return "the cluster does not form";
  }
  if (std::string problem; !cluster.WaitSettled(60 * kSeconds, &problem)) return problem;
  WatchAWhile(cluster, {});
  ChangeLeaders(cluster, before);
  const MachineId at = cluster.AnyUp().value_or(1);
  const auto live = WatchAWhile(cluster, {});
  const std::size_t puts = world.random().Between(2 * kPutsPerSecond, 6 * kPutsPerSecond);
  for (std::size_t i = 0; i < puts; ++i) {
    if (cluster.Put(at, kBusyKey, std::string(1000, 'v')).code != Errc::kOk) return "a put failed";
    world.RunFor(kSeconds / Nanos{kPutsPerSecond});
  }
  world.RunUntil([&] { return live->kinds.size() >= puts; }, 5 * kSeconds);
  if (live->kinds != std::vector(puts, WatchItemKind::kPut)) return "a watch missed puts";
  const std::vector<WatchItemKind> again = WatchAWhile(cluster, {.cursor = live->cursor})->kinds;
  if (again != std::vector(again.size(), WatchItemKind::kPut)) return "a caught-up watch was reset";
  if (again.size() > kPutsPerSecond) {
    return "a caught-up watch repeated " + std::to_string(again.size()) + " events";
  }
  cluster.Put(at, kBusyKey, "last");
  cluster.Do(at, {OperationKind::kDelete, kBusyKey});
  const auto synced = WatchAWhile(cluster, {.scope = {.initial = true}});
  if (synced->kinds != std::vector{WatchItemKind::kSynced}) return "a watch was not synced";
  if (!WatchAWhile(cluster, {.cursor = synced->cursor})->kinds.empty()) {
    return "a watch that resumed after its initial values got older events, or a reset";
  }
  return world.failures().empty() ? "" : world.failures().front();
}

}  // namespace decree::sim

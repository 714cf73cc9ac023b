#include "tests/sim/workload/outside.h"

#include <utility>

#include "kv/routing/send_window.h"

namespace decree::sim {
namespace {

Clock DriftingClock(Cluster& cluster) {
  const std::int64_t most = cluster.options().max_drift_ppm;
  return {.drift_ppm = cluster.world().random().Chance(0.7) ? -most : most};
}

}  // namespace

Outside::Outside(Cluster& cluster, MachineId machine, std::uint64_t cache_bytes,
                 std::optional<Clock> clock)
    : clock_(clock.value_or(cache_bytes != 0 ? DriftingClock(cluster) : Clock{})),
      life_(std::make_shared<Life>(Life{machine, 1, true, 0})),
      cache_(cache_bytes != 0 ? std::make_shared<CacheTable>(cache_bytes) : nullptr),
      executor_(cluster.world(), life_, clock_, Hops{}),
      transport_(cluster.world(), cluster.network(), life_),
      courier_(cluster, executor_, transport_),
      caller_(std::make_unique<Router>(
          executor_, courier_,
          CallerOptions{.max_window = SendWindow::kMost, .hedge_first_contact = true})) {
  courier_.Watch(*caller_);
}

void Outside::Start(Operation operation, OperationCallback done) {
  if (cache_ && operation.kind == OperationKind::kGet && !operation.snapshot) {
    if (std::optional<ReadResult> row = FindCached(operation.key)) {
      OperationResult hit;
      hit.code = row->version != 0 ? Errc::kOk : Errc::kNotFound;
      hit.read = *std::move(row);
      return executor_.Post([hit, done = std::move(done)]() mutable { done(std::move(hit)); });
    }
    operation.cache = cache_;
  }
  executor_.Post([caller = caller_.get(), operation = std::move(operation),
                  done = std::move(done)] { caller->Start(operation, done); });
}

std::optional<ReadResult> Outside::FindCached(const std::string& key) {
  ReadResult row;
  if (!cache_->Find(key, [this] { return executor_.Now(); }, row)) return std::nullopt;
  return row;
}

void Outside::ReleaseCache() {
  executor_.Post([caller = caller_.get()] { caller->ReleaseCache(); });
}

}  // namespace decree::sim

#include "rebalance/monitor/shard_estimates.h"

#include <algorithm>
#include <cmath>

namespace decree::rebalance {
namespace {

// A figure is kept within a wider band than it is adopted in, or noise would tip it hours later.
constexpr double kAdoptionBand = 0.2;
constexpr double kCompressionBand = 0.3;
constexpr double kShrinkBand = 0.15;
// The files of a smaller shard are mostly overhead.
constexpr std::uint64_t kMinMeasuredBytes = std::uint64_t{256} << 10;

// By the replica with the least garbage. None while much of the data is only in memory.
std::optional<double> MeasureCompression(std::span<const ReplicaReport* const> voters) {
  std::optional<double> least;
  for (const ReplicaReport* voter : voters) {
    if (!voter->vitals || voter->bytes < kMinMeasuredBytes || voter->vitals->file_bytes == 0 ||
        voter->vitals->unflushed_bytes > voter->bytes / 4) {
      continue;
    }
    const auto flushed = static_cast<double>(voter->bytes - voter->vitals->unflushed_bytes);
    least = std::min(least.value_or(1), static_cast<double>(voter->vitals->file_bytes) / flushed);
  }
  return least;
}

std::optional<double> MeanCompression(const ClusterView& view) {
  double sum = 0;
  int measured = 0;
  for (const auto& [id, load] : view.loads) {
    if (!load.compression_known || id == kPlacementShard) continue;
    sum += load.compression;
    ++measured;
  }
  return measured > 0 ? std::optional(sum / measured) : std::nullopt;
}

}  // namespace

void ShardEstimates::Estimate(ShardId shard, std::span<const ReplicaReport* const> voters,
                              ShardLoad& load) const {
  const auto found = shards_.find(shard);
  const Shard known = found == shards_.end() ? Shard() : found->second;
  if (found != shards_.end()) {
    load.lasting_ops_per_s = known.ops.average();
    load.steady_ops_per_s = known.ops.steady();
    load.steady_led_per_s = known.led.steady();
    load.steady_writes_per_s = known.writes.steady();
  }
  std::optional<double> compression = known.compression;
  const bool has_foreign_rows = load.sweeping || load.uncompacted_splits > 0;
  if (const auto measured = MeasureCompression(voters); measured && !has_foreign_rows) {
    // Shards with the same kind of data should get the same figure.
    const double expected = compression.value_or(mean_compression_);
    const double band = compression ? kCompressionBand : kAdoptionBand;
    compression = std::abs(*measured - expected) > band * expected ? *measured : expected;
  }
  load.compression_known = compression.has_value();
  load.compression = compression.value_or(mean_compression_);

  for (const ReplicaReport* voter : voters) {
    if (!voter->vitals) continue;
    load.writes_per_s = std::max(load.writes_per_s, voter->vitals->writes_per_s);
    const auto unflushed =
        static_cast<double>(std::min(voter->vitals->unflushed_bytes, voter->bytes));
    const std::uint64_t bytes =
        voter->vitals->file_bytes + static_cast<std::uint64_t>(unflushed * load.compression);
    load.disk_bytes = std::max(load.disk_bytes.value_or(0), bytes);
  }
  // A new placement leader has no averages yet, and must not take replicas for free.
  if (found == shards_.end()) load.steady_writes_per_s = load.writes_per_s;
  // Growth counts at once, because a target must have the room.
  if (load.disk_bytes && static_cast<double>(*load.disk_bytes) >
                             (1 - kShrinkBand) * static_cast<double>(known.disk_bytes)) {
    load.disk_bytes = std::max(*load.disk_bytes, known.disk_bytes);
  }
}

void ShardEstimates::Remember(const ClusterView& view, Duration elapsed, Instant now) {
  constexpr double kNegligibleOps = 1;
  // A new half takes half of its parent's averages, which would be wrong for a minute otherwise.
  for (const auto& [id, load] : view.loads) {
    if (id == kPlacementShard || id.value < view.state->ranges().roots() || shards_.contains(id))
      continue;
    const auto parent = shards_.find(ParentOf(id));
    if (parent == shards_.end()) continue;
    parent->second.ops.Halve(now);
    parent->second.led.Halve(now);
    parent->second.writes.Halve(now);
    shards_[id] = parent->second;
  }
  for (const auto& [id, load] : view.loads) {
    Shard& shard = shards_[id];
    shard.writes.Add(load.writes_per_s, elapsed, now, kNegligibleOps);
    shard.ops.Add(load.worker_ops_per_s(), elapsed, now, kNegligibleOps);
    shard.led.Add(load.ops_per_s - load.local_reads_per_s, elapsed, now, kNegligibleOps);
    shard.disk_bytes = load.disk_bytes.value_or(0);
    if (load.compression_known) shard.compression = load.compression;
  }
  mean_compression_ = MeanCompression(view).value_or(mean_compression_);
}

void ShardEstimates::FillGaps(ClusterView& view) {
  const std::optional<double> mean = MeanCompression(view);
  for (auto& [id, load] : view.loads) {
    if (mean && !load.compression_known) load.compression = *mean;
  }
}

}  // namespace decree::rebalance

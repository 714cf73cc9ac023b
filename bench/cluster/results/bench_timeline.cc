#include "bench/cluster/results/bench_timeline.h"

#include <cmath>

#include "bench/cluster/results/bench_figures.h"

namespace decree::cli {
namespace {

// Microseconds are enough, and there are thousands of figures.
double ShortMs(std::int64_t ns) { return std::round(Ms(ns) * 1000) / 1000; }

report::DiskLoad LoadOf(const admin::Node& node, const admin::Disk& disk,
                        const admin::Shards& listed) {
  report::DiskLoad load{node.id, disk.id, disk.state == "ok" ? node.state : disk.state};
  for (const admin::Shard& shard : listed.shards) {
    for (const admin::Replica& replica : shard.replicas) {
      if (replica.node != node.id || replica.disk != disk.id) continue;
      ++load.replicas;
      load.bytes += shard.bytes;
      if (shard.leader == node.id) load.ops_per_s += shard.ops_per_s;
    }
  }
  return load;
}

}  // namespace

report::EachSecond EachSecondOf(const std::vector<Interval>& seconds) {
  report::EachSecond each;
  for (const Interval& second : seconds) {
    const Histogram latency = second.Latency();
    each.ops.push_back(second.completed);
    each.failed.push_back(second.failed);
    each.p50_ms.push_back(ShortMs(latency.Percentile(50)));
    each.p99_ms.push_back(ShortMs(latency.Percentile(99)));
    each.p999_ms.push_back(ShortMs(latency.Percentile(99.9)));
  }
  return each;
}

report::MoveSpan SpanOf(const admin::Move& move, double began_ms) {
  const auto since = [began_ms](std::optional<std::uint64_t> moment) {
    return (static_cast<double>(moment.value_or(0)) - began_ms) / 1000;
  };
  return {.shard = move.shard,
          .kind = move.kind,
          .from = move.from,
          .to = move.to,
          .done = move.done(),
          .from_s = since(move.created),
          .to_s = since(move.finished),
          .bytes = move.bytes_total,
          .bytes_done = move.bytes_done,
          .switch_pause_ms = move.switch_pause_ms,
          .running = !move.ended()};
}

std::vector<report::DiskLoad> DiskLoads(const admin::Nodes& nodes, const admin::Shards& shards) {
  std::vector<report::DiskLoad> disks;
  for (const admin::Node& node : nodes.nodes) {
    if (node.removed()) continue;
    for (const admin::Disk& disk : node.disks) disks.push_back(LoadOf(node, disk, shards));
  }
  return disks;
}

}  // namespace decree::cli

#include "bench/cluster/results/bench_timeline.h"

#include <cmath>

#include "bench/cluster/results/bench_figures.h"

namespace decree::cli {
namespace {

// Microseconds are enough, and there are thousands of figures.
double ShortMs(std::int64_t ns) { return std::round(Ms(ns) * 1000) / 1000; }

json::object DiskJson(const admin::Node& node, const admin::Disk& disk,
                      const admin::Shards& listed) {
  std::uint64_t replicas = 0, bytes = 0;
  double ops = 0;
  for (const admin::Shard& shard : listed.shards) {
    for (const admin::Replica& replica : shard.replicas) {
      if (replica.node != node.id || replica.disk != disk.id) continue;
      ++replicas;
      bytes += shard.bytes;
      if (shard.leader == node.id) ops += shard.ops_per_s;
    }
  }
  return {{"node", node.id},
          {"disk", disk.id},
          {"state", disk.state == "ok" ? node.state : disk.state},
          {"replicas", replicas},
          {"bytes", bytes},
          {"ops_per_s", ops}};
}

}  // namespace

json::object SecondsJson(const std::vector<Interval>& seconds) {
  json::array ops, failed, p50, p99, p999;
  for (const Interval& second : seconds) {
    const Histogram latency = second.Latency();
    ops.push_back(second.completed);
    failed.push_back(second.failed);
    p50.push_back(ShortMs(latency.Percentile(50)));
    p99.push_back(ShortMs(latency.Percentile(99)));
    p999.push_back(ShortMs(latency.Percentile(99.9)));
  }
  return {{"ops", std::move(ops)},
          {"failed", std::move(failed)},
          {"p50_ms", std::move(p50)},
          {"p99_ms", std::move(p99)},
          {"p999_ms", std::move(p999)}};
}

json::object MoveSpanJson(const admin::Move& move, double began_ms) {
  const auto since = [began_ms](std::optional<std::uint64_t> moment) {
    return (static_cast<double>(moment.value_or(0)) - began_ms) / 1000;
  };
  return {{"shard", ToJson(move.shard)},   {"kind", move.kind},
          {"from", ToJson(move.from)},     {"to", ToJson(move.to)},
          {"done", move.done()},           {"from_s", since(move.created)},
          {"to_s", since(move.finished)},  {"bytes", move.bytes_total},
          {"bytes_done", move.bytes_done}, {"switch_pause_ms", ToJson(move.switch_pause_ms)}};
}

json::array DisksJson(const admin::Nodes& nodes, const admin::Shards& shards) {
  json::array disks;
  for (const admin::Node& node : nodes.nodes) {
    if (node.removed()) continue;
    for (const admin::Disk& disk : node.disks) disks.push_back(DiskJson(node, disk, shards));
  }
  return disks;
}

}  // namespace decree::cli

#include "bench/cluster/results/bench_timeline.h"

#include <cmath>

#include "bench/cluster/results/bench_figures.h"

namespace decree::cli {
namespace {

// Microseconds are enough, and there are thousands of figures.
double ShortMs(std::int64_t ns) { return std::round(Ms(ns) * 1000) / 1000; }

json::object DiskJson(const json::value& node, const json::value& disk, const json::value& shards) {
  std::uint64_t replicas = 0, bytes = 0;
  double ops = 0;
  for (const json::value& shard : List(shards, "shards")) {
    for (const json::value& replica : List(shard, "replicas")) {
      if (At(replica, "node") != At(node, "id") || At(replica, "disk") != At(disk, "id")) continue;
      ++replicas;
      bytes += static_cast<std::uint64_t>(Number(shard, "bytes"));
      if (At(shard, "leader") == At(node, "id")) ops += Number(shard, "ops_per_s");
    }
  }
  return {{"node", At(node, "id")},
          {"disk", At(disk, "id")},
          {"state", At(Field(disk, "state") == "ok" ? node : disk, "state")},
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

json::object MoveSpanJson(const json::value& move, double began_ms) {
  const auto since = [&](const char* moment) { return (Number(move, moment) - began_ms) / 1000; };
  return {{"shard", At(move, "shard")},
          {"kind", At(move, "kind")},
          {"from", At(move, "from")},
          {"to", At(move, "to")},
          {"done", Field(move, "stage") == "done"},
          {"from_s", since("created")},
          {"to_s", since("finished")},
          {"bytes", At(move, "bytes_total")},
          {"bytes_done", At(move, "bytes_done")},
          {"switch_pause_ms", At(move, "switch_pause_ms")}};
}

json::array DisksJson(const json::value& nodes, const json::value& shards) {
  json::array disks;
  for (const json::value& node : List(nodes, "nodes")) {
    for (const json::value& disk : List(node, "disks")) {
      disks.push_back(DiskJson(node, disk, shards));
    }
  }
  return disks;
}

}  // namespace decree::cli

#include "bench/cluster/rebalance/settling.h"

#include <unistd.h>

#include <algorithm>

#include "bench/cluster/kernel_counts.h"

namespace decree::cli {
namespace {

constexpr double kQuietPollS = 0.5;
constexpr double kQuietCores = 0.15;
constexpr int kQuietPolls = 120;
// The planner needs new reports before it can tell that more is to do.
constexpr double kBalancedHoldS = 1;
// A new node may rightly stay empty, for example if the store is too small to split.
constexpr double kEmptyNodeHoldS = 15;

double SecondsAfter(std::chrono::steady_clock::time_point start) {
  return std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
}

}  // namespace

bool ExpectsSplit(const admin::Cluster& cluster) {
  return std::ranges::any_of(cluster.splits_pending, [](const admin::PendingSplit& split) {
    const std::string& rule = split.rule;
    return split.starts_in_s || rule == "in_flight" || rule == "sweeping" || rule == "compacting" ||
           rule == "unhealthy";
  });
}

bool CleansUpSplit(const admin::Cluster& cluster) {
  return cluster.shards_sweeping + cluster.shards_compacting > 0;
}

bool IsBalanced(BenchCluster& cluster) {
  const auto idle = [&] {
    const admin::Cluster state = cluster.Summary();
    return Healthy(state, 1) && !ExpectsSplit(state);
  };
  // A plan is costly, and leaves out the moves that have just begun.
  return idle() && cluster.Plan().moves.empty() && idle();
}

void AwaitBalanced(BenchCluster& cluster, double poll_s, const std::function<double()>& hold_s) {
  auto last_busy = std::chrono::steady_clock::now();
  const auto has_held = [&] {
    const double needed_s = hold_s();
    if (IsBalanced(cluster)) return SecondsAfter(last_busy) >= needed_s;
    last_busy = std::chrono::steady_clock::now();
    return false;
  };
  BenchCluster::Await("the end of all splits and moves", has_held, poll_s);
}

void AwaitNewestFilled(BenchCluster& cluster, bool balancer_on,
                       const std::function<admin::Nodes()>& poll_nodes) {
  const std::uint32_t newest = cluster.local()->nodes().back().id;
  const auto filled = [newest](const admin::Node& node) {
    return node.id == newest && node.replicas != 0;
  };
  const double poll_s = balancer_on ? 0.5 : 0.1;  // Polls use the nodes' CPU time.
  AwaitBalanced(cluster, poll_s, [&] {
    if (std::ranges::none_of(poll_nodes().nodes, filled)) return kEmptyNodeHoldS;
    return balancer_on ? kBalancedHoldS : 0;
  });
}

void AwaitQuietNodes(BenchCluster& cluster) {
  for (int i = 0; i < kQuietPolls; ++i) {
    if (std::ranges::max(MeasureCores(cluster, kQuietPollS)) < kQuietCores) return;
  }
}

std::vector<double> MeasureCores(BenchCluster& cluster, double seconds) {
  const auto read_us = [&] {
    std::vector<double> times;
    if (const DemoCluster* local = cluster.local()) {
      for (const DemoNode& node : local->nodes()) times.push_back(CpuUsOf({node.process.pid()}));
    }
    times.push_back(CpuUsOf({getpid()}));
    return times;
  };
  const auto start = std::chrono::steady_clock::now();
  const std::vector<double> before = read_us();
  SleepSeconds(seconds);
  std::vector<double> cores = read_us();
  const double elapsed_us = 1e6 * SecondsAfter(start);
  for (std::size_t i = 0; i < cores.size(); ++i)
    cores[i] = std::max(0.0, cores[i] - before[i]) / elapsed_us;
  return cores;
}

}  // namespace decree::cli

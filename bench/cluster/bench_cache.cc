#include "bench/cluster/bench_cache.h"

#include <string>
#include <vector>

#include "bench/cluster/load/blocking_load.h"
#include "bench/cluster/load/dataset.h"
#include "bench/cluster/results/bench_figures.h"
#include "client/cli/interrupt.h"

namespace decree::cli {
namespace {

struct CacheCase {
  const Client* db;
  std::string workload;
  std::size_t threads = 1;
  // One of each for every run:
  std::vector<double> ops_per_s, hit_percent, p50_us, p99_us, rate_to_uncached;
};

// Each run of the cache follows one without it, to which it is compared.
double MeasureCacheCase(CacheCase& one, const CacheBenchArgs& args,
                        const std::vector<std::string>& keys, double uncached_rate) {
  using Seconds = std::chrono::duration<double>;
  RunBlocking(*one.db, {keys, one.threads, Seconds(args.warm_up)});
  const BlockingFigures run = RunBlocking(*one.db, {keys, one.threads, Seconds(args.seconds)});
  if (Interrupted()) throw BenchFailure(GivenUp());
  if (run.failed != 0) throw BenchFailure({Errc::kUnavailable, "a get has failed"});
  one.ops_per_s.push_back(run.ops_per_s);
  one.hit_percent.push_back(100 * run.hit_share);
  one.p50_us.push_back(1000 * Ms(run.latency.Percentile(50)));
  one.p99_us.push_back(1000 * Ms(run.latency.Percentile(99)));
  if (uncached_rate > 0) one.rate_to_uncached.push_back(run.ops_per_s / uncached_rate);
  return run.ops_per_s;
}

}  // namespace

BenchResult<report::Serve> RunBench(Context& context, const CacheBenchArgs& args) {
  constexpr std::uint64_t kBytesBesideValue = 1024;  // well above a key and its bookkeeping
  constexpr std::uint64_t kLeastCacheBytes = std::uint64_t{64} << 20;
  BenchCluster cluster(context, args, context.timeout());
  BenchResult<report::Serve> result{{cluster.Header("get --cache")}};
  result.report.cluster = {cluster.SaySize()};
  ClientOptions options = cluster.ConnectOptions();
  options.cache_bytes =
      std::max(kLeastCacheBytes, args.keys * (args.value_bytes + kBytesBesideValue));
  result.report.settings = {.keys = args.keys,
                            .value_bytes = args.value_bytes,
                            .seconds = args.seconds,
                            .warm_up = args.warm_up,
                            .runs = args.runs,
                            .cache_bytes = options.cache_bytes};
  cluster.Say("fill: " + std::to_string(args.keys) + " keys of " +
              FormatBytes(static_cast<double>(args.value_bytes)));
  OrThrow(Dataset({args.keys, args.value_bytes}).Fill(cluster.db()));
  const std::vector<std::string> keys = RecordKeys(args.keys);
  const Client cached = OrThrow(Client::Connect(options));
  OrThrow(WarmCache(cached, keys));

  std::vector<CacheCase> cases;
  for (const std::size_t threads : args.in_flight) {
    cases.push_back({&cluster.db(), "get", threads});
    cases.push_back({&cached, "cached get", threads});
  }
  for (std::uint32_t run = 1; run <= args.runs; ++run) {
    double rate = 0;
    for (CacheCase& one : cases) {
      cluster.Say(one.workload + ", " + std::to_string(one.threads) + " in flight, run " +
                  std::to_string(run));
      rate = MeasureCacheCase(one, args, keys, one.db == &cached ? rate : 0);
    }
  }
  for (const CacheCase& one : cases) {
    report::ServeCase summary{.workload = one.workload,
                              .in_flight = one.threads,
                              .ops_per_s = RangeOf(one.ops_per_s),
                              .hit_percent = RangeOf(one.hit_percent),
                              .p50_us = RangeOf(one.p50_us),
                              .p99_us = RangeOf(one.p99_us)};
    if (!one.rate_to_uncached.empty()) summary.rate_to_uncached = RangeOf(one.rate_to_uncached);
    result.report.results.push_back(std::move(summary));
  }
  cluster.Stop();
  return result;
}

}  // namespace decree::cli

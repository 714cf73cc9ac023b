#include "bench/cluster/bench_serve.h"

#include <unistd.h>

#include <algorithm>
#include <functional>

#include "bench/cluster/kernel_counts.h"
#include "bench/cluster/load/bank.h"
#include "bench/cluster/load/dataset.h"
#include "bench/cluster/results/bench_figures.h"
#include "client/bulk/complaints.h"

namespace decree::cli {
namespace {

// One workload with so many requests in flight, over all runs.
struct ServedCase {
  std::string workload;
  std::size_t in_flight = 0;  // 0: at a rate
  std::vector<report::ServeRun> runs;
};

// Of the runs that have the figure.
Omittable<report::Range> RangeOver(const ServedCase& one, const auto& figure_of) {
  std::vector<double> figures;
  for (const report::ServeRun& run : one.runs) {
    if (const std::optional<double> figure = std::invoke(figure_of, run))
      figures.push_back(*figure);
  }
  if (figures.empty()) return {};
  return RangeOf(figures);
}

class ServeBench {
 public:
  ServeBench(Context& context, const ServeBenchArgs& args)
      : args_(args),
        cluster_(context, args, context.timeout()),
        data_({args.keys, args.value_bytes}) {}

  BenchResult<report::Serve> Run() {
    Prepare();
    std::vector<ServedCase> cases;
    for (const std::string& workload : args_.workloads) {
      for (const std::size_t in_flight :
           args_.rate > 0 ? std::vector<std::size_t>{0} : args_.in_flight) {
        cases.push_back({workload, in_flight});
        if (bank_) cases.push_back({"transfer", in_flight});
      }
    }
    // Runs are the outer loop, so that a slow moment of the machine meets every case.
    report::ServeRun previous;
    for (std::uint32_t run = 1; run <= args_.runs; ++run) {
      for (ServedCase& one : cases) one.runs.push_back(previous = Measure(one, run, previous));
    }
    for (const ServedCase& one : cases) result_.report.results.push_back(Summarize(one));
    if (bank_) AuditBank();
    cluster_.Stop();
    return result_;
  }

 private:
  void Prepare() {
    if (!args_.running) cluster_.Set({{"rebalance", "off"}});
    result_.report = {cluster_.Header(args_.name)};
    result_.report.cluster = {cluster_.SaySize(), /*started_for_it=*/!args_.running};
    result_.report.settings = {.keys = args_.keys,
                               .value_bytes = args_.value_bytes,
                               .seconds = args_.seconds,
                               .warm_up = args_.warm_up,
                               .protocol = args_.protocol,
                               .runs = args_.runs};
    if (args_.accounts > 0) {
      const std::uint32_t roots = OrThrow(cluster_.db().ShardCount());
      if (!bank_.emplace("bench/account/", args_.accounts, roots).spans_shards()) {
        throw BenchFailure(
            {Errc::kInvalidArgument,
             "all accounts are in one shard; use more --accounts or a cluster with more shards"});
      }
      cluster_.Say("fill: " + std::to_string(args_.accounts) + " accounts");
      OrThrow(bank_->Open(cluster_.db()));
    }
    cluster_.Say("fill: " + std::to_string(args_.keys) + " keys of " +
                 FormatBytes(static_cast<double>(args_.value_bytes)));
    OrThrow(data_.Fill(cluster_.db()));
  }

  void AuditBank() {
    const std::int64_t total = OrThrow(bank_->ReadTotal(cluster_.db()));
    const std::string line =
        "total: " + std::to_string(total) + ", expected " + std::to_string(bank_->total());
    cluster_.Say(line);
    if (total != bank_->total()) result_.problems.push_back("the accounts have a wrong " + line);
    result_.report.bank = report::BankAudit{
        .accounts = args_.accounts, .total = total, .expected_total = bank_->total()};
  }

  struct Usage {
    double load_cpu_us = 0;
    double server_cpu_us = 0;
    std::uint64_t disk_bytes = 0;
  };
  Usage UsageAt(const Load& load, double at_s) {
    SleepSeconds(at_s - load.Now());
    Usage usage{CpuUsOf({getpid()})};
    if (args_.running) return usage;
    for (const DemoNode& node : cluster_.local()->nodes())
      usage.server_cpu_us += CpuUsOf({node.process.pid()});
    usage.disk_bytes = BytesWrittenUnder(cluster_.local()->directory());
    return usage;
  }

  // Each run of transfers follows a run of puts with as many in flight.
  report::ServeRun Measure(const ServedCase& one, std::uint32_t run,
                           const report::ServeRun& previous) {
    const std::string how = one.in_flight == 0 ? FormatCount(args_.rate) + " ops/s"
                                               : std::to_string(one.in_flight) + " in flight";
    cluster_.Say(one.workload + ", " + how + ", run " + std::to_string(run));
    const Mix* mix = FindMix(one.workload);
    LoadOptions options{.rate = args_.rate, .counts = cluster_.counts()};
    if (one.in_flight > 0) options.in_flight = one.in_flight;
    std::unique_ptr<HttpPool> http;
    if (args_.protocol == "http")
      http = cluster_.ConnectHttp(one.in_flight > 0 ? HttpPool::Options{one.in_flight}
                                                    : HttpPool::Options{});
    const KeyTransport transport = http ? http->transport() : NativeTransport(cluster_.db());
    Load load(
        mix != nullptr ? data_.Requests(*mix, transport, ++seed_) : bank_->Transfers(cluster_.db()),
        options, "warm_up");
    const double from_s = load.Enter(one.workload, args_.warm_up);
    const double to_s = load.Enter("after", from_s + args_.seconds);
    load.Start();
    const Usage before = UsageAt(load, from_s);
    const Usage after = UsageAt(load, to_s);
    const Interval measured = ByName(load.Stop()).at(1);
    for (const std::string& complaint : load.complaints())
      bulk::KeepFirst(result_.problems, complaint);

    report::ServeRun record{TrafficOf(measured)};
    const auto ops = static_cast<double>(measured.completed);
    record.seconds = args_.seconds;  // without a rounding error
    record.load_cpu_us_per_op = Share(after.load_cpu_us - before.load_cpu_us, ops);
    if (!args_.running)
      record.server_cpu_us_per_op = Share(after.server_cpu_us - before.server_cpu_us, ops);
    if (const auto written = after.disk_bytes - before.disk_bytes;
        written > 0 && measured.put_bytes > 0)
      record.disk_bytes_per_byte_put =
          static_cast<double>(written) / static_cast<double>(measured.put_bytes);
    if (mix != nullptr) return record;
    record.least_served = std::ranges::min(measured.served);
    record.rate_to_puts = Share(measured.rate(), previous.ops_per_s);
    record.p50_to_puts = Share(record.all.p50_ms, previous.all.p50_ms);
    return record;
  }

  report::ServeCase Summarize(const ServedCase& one) const {
    using Run = report::ServeRun;
    report::ServeCase summary{
        .workload = one.workload,
        .runs = one.runs,
        .ops_per_s = RangeOver(one, &Run::ops_per_s).value_or(report::Range()),
        .failed = RangeOver(one, &Run::failed),
        .server_cpu_us_per_op = RangeOver(one, &Run::server_cpu_us_per_op),
        .load_cpu_us_per_op = RangeOver(one, &Run::load_cpu_us_per_op),
        .disk_bytes_per_byte_put = RangeOver(one, &Run::disk_bytes_per_byte_put),
        .least_served = RangeOver(one, &Run::least_served),
        .rate_to_puts = RangeOver(one, &Run::rate_to_puts),
        .p50_to_puts = RangeOver(one, &Run::p50_to_puts),
        .p50_ms = RangeOver(one, [](const Run& run) { return run.all.p50_ms; }),
        .p99_ms = RangeOver(one, [](const Run& run) { return run.all.p99_ms; }),
        .p999_ms = RangeOver(one, [](const Run& run) { return run.all.p999_ms; })};
    if (one.in_flight > 0) summary.in_flight = one.in_flight;
    if (one.in_flight == 0) summary.rate = args_.rate;
    return summary;
  }

  const ServeBenchArgs& args_;
  BenchCluster cluster_;
  Dataset data_;
  std::optional<Bank> bank_;
  std::uint64_t seed_ = 0;  // differs between loads, so that none finds its keys in a cache
  BenchResult<report::Serve> result_;
};

}  // namespace

BenchResult<report::Serve> RunBench(Context& context, const ServeBenchArgs& args) {
  return ServeBench(context, args).Run();
}

}  // namespace decree::cli

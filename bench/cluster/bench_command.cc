// bench put|get|ycsb|txn|rebalance|move|report
#include "bench/cluster/bench_move.h"
#include "bench/cluster/bench_rebalance.h"
#include "bench/cluster/bench_serve.h"
#include "bench/cluster/results/bench_save.h"

namespace decree::cli {
namespace {

void AddMoveBench(CLI::App* bench, Context& context) {
  auto args = std::make_shared<MoveBenchArgs>();
  auto* command = bench->add_subcommand("move",
                                        "Measure how fast a shard moves between two local nodes.\n"
                                        "The baseline is cp and sync of the same files.");
  command
      ->add_option("--decreed", args->decreed,
                   "Path of decreed. By default, it is taken from this program's directory.")
      ->type_name("FILE");
  command->add_option("--json", args->json, "Write the report to this file as JSON.")
      ->type_name("FILE");
  command->add_option("--html", args->html, "Write the report to this file as HTML.")
      ->type_name("FILE");
  command->add_option("--mib", args->mib, "Total size of the values in the shard, in MiB.")
      ->check(CLI::Range(1, 16'384))
      ->capture_default_str();
  command
      ->add_option("--value-bytes", args->value_bytes, "Size of each value, such as 100 or 4KiB.")
      ->transform(ByteSizeUnits())
      ->check(CLI::Range(1, 1 << 20))
      ->capture_default_str();
  command->add_option("--moves", args->moves, "Number of moves, in alternating directions.")
      ->check(CLI::Range(1, 1'000))
      ->capture_default_str();
  command->add_flag("--judge", args->judge,
                    "Exit with status 1 if a performance target is missed.");
  command->callback(
      [&context, args] { context.run = [args](Context& c) { return MoveBench(c, *args).Run(); }; });
}

void AddServeOptions(CLI::App* command, ServeBenchArgs& args) {
  command->add_option("--json", args.json, "Write the report to this file as JSON.")
      ->type_name("FILE");
  command->add_option("--html", args.html, "Write the report to this file as HTML.")
      ->type_name("FILE");
  command
      ->add_option(
          "--in-flight", args.in_flight,
          "Numbers of concurrent requests, separated by commas. Each is measured separately.")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(CLI::Range(1, 8192))
      ->capture_default_str();
  command
      ->add_option("--rate", args.rate,
                   "Send this many operations per second (open loop) instead of using --in-flight.")
      ->check(CLI::Range(1.0, 1e6));
  command->add_option("--keys", args.keys, "Number of keys.")
      ->check(CLI::Range(1, 1'000'000'000))
      ->capture_default_str();
  command->add_option("--value-bytes", args.value_bytes, "Size of each value, such as 100 or 4KiB.")
      ->transform(ByteSizeUnits())
      ->check(CLI::Range(std::size_t{0}, kMaxValueBytes))
      ->capture_default_str();
  command->add_option("--seconds", args.seconds, "Duration of each measurement, in seconds.")
      ->check(CLI::Range(0.1, 3600.0))
      ->capture_default_str();
  command->add_option("--warm-up", args.warm_up, "Warm-up before each measurement, in seconds.")
      ->check(CLI::Range(0.0, 3600.0))
      ->capture_default_str();
  command
      ->add_option("--runs", args.runs,
                   "Number of runs. The report shows the median, minimum and maximum.")
      ->check(CLI::Range(1, 1000))
      ->capture_default_str();
  command
      ->add_option("--decreed", args.decreed,
                   "Path of decreed. By default, it is taken from this program's directory.")
      ->type_name("FILE");
  command->add_option("--nodes", args.nodes, "Number of nodes in the local cluster.")
      ->check(CLI::Range(1, 16))
      ->capture_default_str();
  command
      ->add_option("--shards", args.shards,
                   "Number of shards in the local cluster; a power of two.")
      ->capture_default_str();
}

// Endpoints that were named are those of a running cluster.
CLI::App* AddServeBench(CLI::App& app, CLI::App* bench, Context& context,
                        const std::shared_ptr<ServeBenchArgs>& args, const std::string& about) {
  auto* command = bench->add_subcommand(
      args->name, about +
                      "\nUses the cluster given by --endpoints or DECREE_ENDPOINTS, or else starts "
                      "a local cluster. Writes keys under bench/.");
  AddServeOptions(command, *args);
  command->callback([&context, args, endpoints = app.get_option("--endpoints")] {
    args->start_cluster = endpoints->count() == 0;
    context.run = [args](Context& c) { return ServeBench(c, *args).Run(); };
  });
  return command;
}

void AddServeBenches(CLI::App& app, CLI::App* bench, Context& context) {
  for (const std::string name : {"put", "get"}) {
    auto args = std::make_shared<ServeBenchArgs>();
    args->name = name;
    args->workloads = {name};
    AddServeBench(app, bench, context, args,
                  "Measure " + name + " throughput and latency on random keys.");
  }
  auto args = std::make_shared<ServeBenchArgs>();
  args->name = "ycsb";
  args->workloads = {"a", "b", "c", "d", "e", "f"};
  args->value_bytes = 1000;  // YCSB's ten fields of 100 bytes
  AddServeBench(app, bench, context, args, "Run the YCSB core workloads.")
      ->add_option("WORKLOAD", args->workloads, "Workloads to run. All are run by default.")
      ->check(CLI::IsMember({"a", "b", "c", "d", "e", "f"}));
}

void AddTransactionBench(CLI::App& app, CLI::App* bench, Context& context) {
  auto args = std::make_shared<ServeBenchArgs>();
  args->name = "txn";
  args->workloads = {"put"};
  args->in_flight = {1, 64};
  args->accounts = 50'000;
  CLI::App* command = AddServeBench(app, bench, context, args,
                                    "Measure transfers between accounts of two shards, in turns "
                                    "with puts, and verify the total.");
  command->remove_option(command->get_option("--rate"));
  command->add_option("--accounts", args->accounts, "Number of accounts. Fewer cause contention.")
      ->check(CLI::Range(2, 10'000'000))
      ->capture_default_str();
}

void AddLoadOptions(CLI::App* command, BenchArgs& args) {
  command->add_option("--keys", args.keys, "Number of keys.")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  command->add_option("--value-bytes", args.value_bytes, "Size of each value, such as 100 or 4KiB.")
      ->transform(ByteSizeUnits())
      ->check(CLI::Range(VersionJudge::kLeastValue, std::size_t{1} << 20))
      ->capture_default_str();
  command
      ->add_option("--in-flight", args.in_flight,
                   "Concurrent requests while measuring peak throughput.")
      ->check(CLI::Range(1, 4096))
      ->capture_default_str();
  command->add_option("--share", args.share, "Load during moves, as a fraction of peak throughput.")
      ->check(CLI::Range(0.01, 1.0))
      ->capture_default_str();
  command->add_option("--rate", args.rate, "Load in operations per second. Overrides --share.");
}

void AddRebalanceBench(CLI::App& app, CLI::App* bench, Context& context) {
  auto args = std::make_shared<BenchArgs>();
  auto* command = bench->add_subcommand(
      "rebalance",
      "Measure throughput and latency while shards move.\n"
      "Uses the cluster given by --endpoints or DECREE_ENDPOINTS, or else starts a local cluster "
      "and also adds and drains nodes. Writes keys under bench/.");
  AddLoadOptions(command, *args);
  command
      ->add_option("--decreed", args->decreed,
                   "Path of decreed. By default, it is taken from this program's directory.")
      ->type_name("FILE");
  command->add_option("--json", args->json, "Write the report to this file as JSON.")
      ->type_name("FILE");
  command->add_option("--html", args->html, "Write the report to this file as HTML.")
      ->type_name("FILE");
  command->add_option("--nodes", args->nodes, "Initial number of nodes in the local cluster.")
      ->check(CLI::Range(3, 16))
      ->capture_default_str();
  command->add_option("--grow", args->grow, "Number of nodes to add, one at a time.")
      ->check(CLI::Range(1, 8))
      ->capture_default_str();
  command
      ->add_option("--shards", args->shards,
                   "Number of shards in the local cluster; a power of two.")
      ->capture_default_str();
  command->add_option("--moves", args->moves, "Number of manual moves, run one at a time.")
      ->check(CLI::Range(1, 10'000))
      ->capture_default_str();
  command
      ->add_option("--phase-seconds", args->phase_seconds,
                   "Duration of each phase without moves, in seconds.")
      ->check(CLI::Range(1, 600))
      ->capture_default_str();
  command->add_flag("--control,!--no-control", args->control,
                    "Repeat the run without moves, for comparison. Enabled by default.");
  command->add_flag("--judge", args->judge,
                    "Exit with status 1 if a performance target is missed.");
  command->callback([&context, args, endpoints = app.get_option("--endpoints")] {
    if (endpoints->count() != 0) args->running.emplace();
    context.run = [args](Context& c) { return RebalanceBench(c, *args).Run(); };
  });
}

void AddReportCommand(CLI::App* bench, Context& context) {
  struct Files {
    std::vector<std::string> json;
    std::string html;
  };
  auto files = std::make_shared<Files>();
  auto* command =
      bench->add_subcommand("report", "Convert JSON benchmark reports to an HTML page.");
  command
      ->add_option("FILE", files->json,
                   "Reports of one benchmark, written with --json. For several reports, the page "
                   "shows the median and range.")
      ->required();
  command->add_option("--html", files->html, "Write the report to this file as HTML.")
      ->type_name("FILE")
      ->required();
  command->callback([&context, files] {
    context.run = [files](Context& c) {
      const Status saved = SavePage(files->json, files->html);
      return saved ? kExitOk : c.Fail(saved.error());
    };
  });
}

}  // namespace

void AddBenchCommand(CLI::App& app, Context& context) {
  auto* bench = app.add_subcommand("bench", "Run benchmarks.");
  bench->require_subcommand(1);
  AddServeBenches(app, bench, context);
  AddTransactionBench(app, bench, context);
  AddMoveBench(bench, context);
  AddRebalanceBench(app, bench, context);
  AddReportCommand(bench, context);
}

}  // namespace decree::cli

// bench put|get|ycsb|txn|rebalance|move|report
#include "bench/cluster/bench_cache.h"
#include "bench/cluster/bench_move.h"
#include "bench/cluster/bench_serve.h"
#include "bench/cluster/load/bench_judge.h"
#include "bench/cluster/rebalance/paired_options.h"
#include "bench/cluster/rebalance/run.h"
#include "bench/cluster/results/bench_save.h"
#include "bench/cluster/results/bench_targets.h"
#include "bench/cluster/results/tables.h"
#include "client/cli/interrupt.h"

namespace decree::cli {
namespace {

constexpr const char* kWorkloadHelp =
    "a: half reads, half updates. b: 95% reads, 5% updates. c: only reads. d: 95% reads of recent "
    "keys, 5% inserts. e: 95% scans of up to 100 keys, 5% inserts. f: half reads, half "
    "read-modify-writes.";
// The history and the timeline stay in memory.
constexpr std::chrono::hours kLongestObservation{6};

template <class Args>
int RunAndReport(Context& context, const Args& args) try {
  const InterruptGuard guard;
  for (const std::string& file : {args.json, args.html}) OrThrow(CheckWritable(file));
  auto [report, problems] = RunBench(context, args);
  if (Interrupted()) return kExitInterrupted;
  const json::value as_json = ToJson(report);
  context.json_wanted() ? void(context.Show(as_json, {})) : PrintReport(context, report);
  OrThrow(SaveReport(as_json.as_object(), args.json, args.html));
  if constexpr (requires { report.targets; }) {
    const auto unmet = std::ranges::find_if(report.targets, [](const report::Target& target) {
      return target.met != true && target.met_text != kFixedRate;
    });
    if (args.judge && unmet != report.targets.end())
      problems.push_back(unmet->met == false ? "a target was missed"
                                             : "a target could not be judged");
  }
  for (const std::string& problem : problems) context.err << "PROBLEM: " << problem << '\n';
  return problems.empty() ? kExitOk : kExitError;
} catch (const BenchFailure& failure) {
  return Interrupted() ? kExitInterrupted : context.Fail(failure.error);
} catch (const std::exception& failure) {
  // Uncaught, it would skip the destructors that remove the nodes' files and cgroups.
  return context.FailWith(kExitError, std::string("the benchmark failed: ") + failure.what());
}

void AddCommonOptions(CLI::App* command, BenchArgs& args, std::size_t min_value_bytes) {
  command
      ->add_option("--decreed", args.decreed,
                   "Path of decreed. By default, it is taken from this program's directory.")
      ->type_name("FILE");
  command->add_option("--json", args.json, "Write the report to this file as JSON.")
      ->type_name("FILE");
  command->add_option("--html", args.html, "Write the report to this file as HTML.")
      ->type_name("FILE");
  command->add_option("--value-bytes", args.value_bytes, "Size of each value, such as 100 or 4KiB.")
      ->transform(ByteSizeUnits())
      ->check(CLI::Range(min_value_bytes, kMaxValueBytes))
      ->capture_default_str();
}

void AddSizeOptions(CLI::App* command, BenchArgs& args, int min_nodes) {
  command->add_option("--keys", args.keys, "Number of keys.")
      ->check(CLI::Range(1, 1'000'000'000))
      ->capture_default_str();
  command->add_option("--nodes", args.nodes, "Initial number of nodes in the local cluster.")
      ->check(CLI::Range(min_nodes, 16))
      ->capture_default_str();
  command
      ->add_option("--shards", args.shards,
                   "Number of shards in the local cluster; a power of two, or auto to start with "
                   "one and let the cluster split it.")
      ->transform([](const std::string& text) {
        return text == "auto" ? std::to_string(kAutoShards) : text;
      })
      ->type_name("N|auto")
      ->capture_default_str();
}

void AddProtocolOption(CLI::App* command, BenchArgs& args) {
  command->add_option("--protocol", args.protocol, "How the load reaches the nodes.")
      ->check(CLI::IsMember({"native", "http"}))
      ->capture_default_str();
}

void AddMoveBench(CLI::App* bench, Context& context) {
  auto args = std::make_shared<MoveBenchArgs>();
  auto* command = bench->add_subcommand("move",
                                        "Measure how fast a shard moves between two local nodes.\n"
                                        "The baseline is cp and sync of the same files.");
  AddCommonOptions(command, *args, 1);
  command->add_option("--mib", args->mib, "Total size of the values in the shard, in MiB.")
      ->check(CLI::Range(1, 16'384))
      ->capture_default_str();
  command->add_option("--moves", args->moves, "Number of moves, in alternating directions.")
      ->check(CLI::Range(1, 1'000))
      ->capture_default_str();
  command->add_flag("--judge", args->judge,
                    "Exit with status 1 if a performance target is missed.");
  command->callback(
      [&context, args] { context.run = [args](Context& c) { return RunAndReport(c, *args); }; });
}

void AddServeOptions(CLI::App* command, ServeBenchArgs& args) {
  AddCommonOptions(command, args, 0);
  AddSizeOptions(command, args, 1);
  if (args.accounts == 0) AddProtocolOption(command, args);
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
}

int RunServeBench(Context& context, const CLI::App& command, const ServeBenchArgs& args) {
  if (!args.cache) return RunAndReport(context, args);
  CacheBenchArgs cached{args};
  if (command.count("--in-flight") == 0) cached.in_flight = {1, 2};
  if (command.count("--keys") == 0) cached.keys = 10'000;
  return RunAndReport(context, cached);
}

// Endpoints that were named are those of a running cluster.
CLI::App* AddServeBench(CLI::App& app, CLI::App* bench, Context& context,
                        const std::shared_ptr<ServeBenchArgs>& args, const std::string& about) {
  auto* command = bench->add_subcommand(
      args->name, about +
                      "\nUses the cluster given by --endpoints or DECREE_ENDPOINTS, or else starts "
                      "a local cluster. Writes keys under bench/.");
  AddServeOptions(command, *args);
  command->callback([&context, args, command, endpoints = app.get_option("--endpoints")] {
    args->running = endpoints->count() != 0;
    context.run = [args, command](Context& c) { return RunServeBench(c, *command, *args); };
  });
  return command;
}

void AddServeBenches(CLI::App& app, CLI::App* bench, Context& context) {
  for (const std::string name : {"put", "get"}) {
    auto args = std::make_shared<ServeBenchArgs>();
    args->name = name;
    args->workloads = {name};
    CLI::App* const command = AddServeBench(
        app, bench, context, args, "Measure " + name + " throughput and latency on random keys.");
    if (name != "get") continue;
    command
        ->add_flag("--cache", args->cache,
                   "Compare blocking gets with and without the client's cache. --in-flight then "
                   "counts threads, by default 1 and 2, and --keys is 10000 by default.")
        ->excludes("--rate", "--protocol");
  }
  auto args = std::make_shared<ServeBenchArgs>();
  args->name = "ycsb";
  args->workloads = {"a", "b", "c", "d", "e", "f"};
  args->value_bytes = 1000;  // YCSB's ten fields of 100 bytes
  AddServeBench(app, bench, context, args, "Run the YCSB core workloads.")
      ->add_option("WORKLOAD", args->workloads,
                   std::string("Workloads to run; by default, all. ") + kWorkloadHelp)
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

void AddLoadOptions(CLI::App* command, RebalanceArgs& args) {
  command
      ->add_option("--workload", args.workload,
                   std::string("YCSB workload; by default, a with uniform keys. ") + kWorkloadHelp)
      ->check(CLI::IsMember({"a", "b", "c", "d", "e", "f"}));
  command
      ->add_option("--distribution", args.distribution,
                   "How keys are chosen. By default, a --workload is skewed as in YCSB.")
      ->check(CLI::IsMember({"uniform", "zipfian"}));
  AddProtocolOption(command, args);
  command
      ->add_option("--in-flight", args.in_flight,
                   "Concurrent requests with --closed-loop, and while measuring peak throughput.")
      ->check(CLI::Range(1, 4096))
      ->capture_default_str();
  command->add_option("--share", args.share, "Load during moves, as a fraction of peak throughput.")
      ->check(CLI::Range(0.01, 1.0))
      ->capture_default_str();
  command->add_option("--rate", args.rate, "Load in operations per second. Overrides --share.")
      ->check([](const std::string& text) {
        return std::isfinite(std::strtod(text.c_str(), nullptr)) ? "" : "must be a finite number";
      });
  command
      ->add_flag("--closed-loop", args.closed_loop,
                 "Keep --in-flight requests running, to show the capacity that moves take. By "
                 "default, a fixed rate shows the latency.")
      ->excludes("--rate", "--share");
  command
      ->add_flag("--per-node", args.per_node,
                 "Keep --in-flight requests running for each node, so that the load grows with the "
                 "cluster. Implies --closed-loop.")
      ->excludes("--rate", "--share");
  command
      ->add_option("--warm-up", args.warm_up_s,
                   "Minimum warm-up, in seconds. A closed loop goes on until its rate is steady.")
      ->check(CLI::Range(0, 3600));
}

std::vector<double> ParseNodeCpu(const std::string& list) {
  std::vector<double> limits;
  for (const std::string& text : CLI::detail::split(list + ",", ',')) {
    double cores = 0;
    const char* const end = text.data() + text.size();
    const bool valid = std::from_chars(text.data(), end, cores).ptr == end &&
                       cores >= CpuGroups::kMinCores && cores <= CpuGroups::kMaxCores;
    if (!valid) {
      throw CLI::ValidationError(
          "--node-cpu",
          "expected cores from 0.05 to 1024, such as 0.2 or 1,1,1,0.5; found '" + list + "'");
    }
    limits.push_back(cores);
  }
  return limits;
}

void AddNodeOptions(CLI::App* command, RebalanceArgs& args) {
  command
      ->add_option("--grow", args.grow,
                   "Number of nodes to add, one at a time. 0 shows how much the throughput changes "
                   "without a join.")
      ->check(CLI::Range(0, 8))
      ->capture_default_str();
  command->add_flag("--together", args.together, "Add the nodes of --grow at once.");
  command->add_flag("--drain,!--no-drain", args.drain,
                    "Drain a node after the join. Enabled by default.");
  command
      ->add_option_function<std::string>(
          "--node-cpu", [&args](const std::string& list) { args.node_cpu = ParseNodeCpu(list); },
          "Limit the CPU of each temporary node; the last value holds for further nodes. The "
          "report compares the throughput after a join with that before. Needs permission to "
          "create cgroups. Implies --closed-loop, unless --rate or --share is given.")
      ->type_name("CORES[,CORES...]");
}

void CheckNodeOptions(const CLI::App& command, Context& context, RebalanceArgs& args) {
  const std::size_t nodes = args.nodes + args.grow;
  if (!args.running && nodes == 3) {
    if ((command.count("--moves") > 0 && args.moves > 0) ||
        (command.count("--drain") > 0 && args.drain))
      throw CLI::ValidationError("--grow 0", "moves and drains need a fourth node; raise --nodes");
    args.moves = 0;
    args.drain = false;
  }
  args.closed_loop |= args.per_node;
  if (args.node_cpu.empty()) return;
  if (args.running) {
    throw CLI::ValidationError(
        "--node-cpu",
        "only a temporary cluster can be limited; omit --endpoints and unset DECREE_ENDPOINTS");
  }
  if (args.node_cpu.size() > nodes)
    context.err << "warning: --node-cpu has more values than the " << nodes << " nodes\n";
  const double last = args.node_cpu.back();
  args.node_cpu.resize(nodes, last);
  args.closed_loop |= command.count("--rate") + command.count("--share") == 0;
}

void CheckRebalanceOptions(const CLI::App& command, Context& context, RebalanceArgs& args) {
  if (command.count("--observe") > 0) {
    const auto length = ParseDuration(command["--observe"]->as<std::string>());
    if (!length || *length > kLongestObservation)
      throw CLI::ValidationError("--observe", "expected a duration up to 6h, such as 90s or 10m");
    if (!args.running) throw CLI::ValidationError("--observe", "name the cluster with --endpoints");
    if (command.count("--control") > 0 && args.control)
      throw CLI::ExcludesError("--observe", "--control");
    args.observe_s = std::chrono::duration<double>(*length).count();
    args.control = false;
    args.moves = 0;
  } else if (args.running && args.moves == 0 && !args.split) {
    throw CLI::ValidationError("--moves 0", "nothing would move; add --split, or use --observe");
  }
  // This is no error, because released scripts may pass them.
  for (const char* option :
       {"--nodes", "--grow", "--together", "--drain", "--shards", "--decreed"}) {
    if (args.running && command.count(option) > 0)
      context.err << "warning: " << option << " has no effect with --endpoints\n";
  }
}

void AddRebalanceBench(CLI::App& app, CLI::App* bench, Context& context) {
  auto args = std::make_shared<RebalanceArgs>();
  auto* command = bench->add_subcommand(
      "rebalance",
      "Measure throughput and latency while shards move.\n"
      "Uses the cluster given by --endpoints or DECREE_ENDPOINTS, or else starts a local cluster "
      "and also adds and drains nodes. Writes keys under bench/. In a pipe, -o table keeps the "
      "tables readable.");
  AddLoadOptions(command, *args);
  AddCommonOptions(command, *args, VersionJudge::kLeastValue);
  AddSizeOptions(command, *args, 3);
  AddNodeOptions(command, *args);
  command->add_option("--moves", args->moves, "Number of manual moves, run one at a time.")
      ->check(CLI::Range(0, 10'000))
      ->capture_default_str();
  command
      ->add_option("--phase-seconds", args->phase_seconds,
                   "Duration of each calm interval, in seconds.")
      ->check(CLI::Range(1, 600))
      ->capture_default_str();
  command->add_flag("--control,!--no-control", args->control,
                    "Repeat the run without moves, for comparison. Enabled by default.");
  command->add_flag("--judge", args->judge,
                    "Exit with status 1 if a performance target is missed.");
  command->add_flag("--split", args->split,
                    "Add a phase that doubles the shards. A split cannot be undone.");
  command->add_option("--observe")
      ->description(
          "Apply the load for this long, and record what you or the planner do. Starts no move and "
          "changes no setting. Without --rate, it saturates the cluster.")
      ->type_name("DURATION")
      ->excludes("--moves", "--split", "--nodes", "--grow", "--shards", "--decreed", "--warm-up");
  AddPairedOptions(*command, *args);
  command->callback([&context, args, command, endpoints = app.get_option("--endpoints")] {
    args->running = endpoints->count() != 0;
    if (args->paired) CheckPairedOptions(*command, *args);
    CheckNodeOptions(*command, context, *args);
    CheckRebalanceOptions(*command, context, *args);
    context.run = [args](Context& c) { return RunAndReport(c, *args); };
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

// bench put|get|ycsb|rebalance|move|report
#include "bench/cluster/bench_move.h"
#include "bench/cluster/bench_rebalance.h"
#include "bench/cluster/bench_serve.h"
#include "bench/cluster/results/bench_save.h"

namespace decree::cli {
namespace {

void AddMoveBench(CLI::App* bench, Context& context) {
  auto args = std::make_shared<MoveBenchArgs>();
  auto* command = bench->add_subcommand(
      "move", "how fast a shard moves between two processes, against cp and sync");
  command->add_option("--decreed", args->decreed, "the daemon; default: beside this program");
  command->add_option("--json", args->json, "write the report to this file");
  command->add_option("--html", args->html, "write the report to this file as a page");
  command->add_option("--mib", args->mib, "of values in the shard")
      ->check(CLI::Range(1, 16'384))
      ->capture_default_str();
  command->add_option("--value-bytes", args->value_bytes)
      ->check(CLI::Range(1, 1 << 20))
      ->capture_default_str();
  command->add_option("--moves", args->moves, "there and back in turn")
      ->check(CLI::Range(1, 1'000))
      ->capture_default_str();
  command->add_flag("--judge", args->judge, "status 1 when a target is missed");
  command->callback(
      [&context, args] { context.run = [args](Context& c) { return MoveBench(c, *args).Run(); }; });
}

void AddServeOptions(CLI::App* command, ServeBenchArgs& args) {
  command->add_option("--json", args.json, "write the report to this file");
  command->add_option("--html", args.html, "write the report to this file as a page");
  command->add_option("--in-flight", args.in_flight, "requests under way, one measurement each")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(CLI::Range(1, 8192))
      ->capture_default_str();
  command
      ->add_option("--rate", args.rate,
                   "operations a second, whatever comes back, instead of so many in flight")
      ->check(CLI::Range(1.0, 1e6));
  command->add_option("--keys", args.keys)
      ->check(CLI::Range(1, 1'000'000'000))
      ->capture_default_str();
  command->add_option("--value-bytes", args.value_bytes)
      ->check(CLI::Range(std::size_t{0}, kMaxValueBytes))
      ->capture_default_str();
  command->add_option("--seconds", args.seconds, "of each measurement")
      ->check(CLI::Range(0.1, 3600.0))
      ->capture_default_str();
  command->add_option("--warm-up", args.warm_up, "seconds before each")
      ->check(CLI::Range(0.0, 3600.0))
      ->capture_default_str();
  command->add_option("--runs", args.runs, "of all; the report has their median and spread")
      ->check(CLI::Range(1, 1000))
      ->capture_default_str();
  command->add_option("--decreed", args.decreed, "the daemon; default: beside this program");
  command->add_option("--nodes", args.nodes, "of the cluster that is started")
      ->check(CLI::Range(1, 16))
      ->capture_default_str();
  command->add_option("--shards", args.shards, "of the cluster that is started, a power of two")
      ->capture_default_str();
}

// Endpoints that were named are those of a running cluster.
CLI::App* AddServeBench(CLI::App& app, CLI::App* bench, Context& context,
                        const std::shared_ptr<ServeBenchArgs>& args, const std::string& about) {
  auto* command = bench->add_subcommand(
      args->name, about + "; of the --endpoints named, else of three processes started for it");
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
    AddServeBench(app, bench, context, args, name + "s of random keys a second");
  }
  auto args = std::make_shared<ServeBenchArgs>();
  args->name = "ycsb";
  args->workloads = {"a", "b", "c", "d", "e", "f"};
  args->value_bytes = 1000;  // YCSB's ten fields of 100 bytes
  AddServeBench(app, bench, context, args, "the core workloads of YCSB")
      ->add_option("WORKLOAD", args->workloads, "a to f; default: all")
      ->check(CLI::IsMember({"a", "b", "c", "d", "e", "f"}));
}

void AddLoadOptions(CLI::App* command, BenchArgs& args) {
  command->add_option("--keys", args.keys)->check(CLI::PositiveNumber)->capture_default_str();
  command->add_option("--value-bytes", args.value_bytes)
      ->check(CLI::Range(VersionJudge::kLeastValue, std::size_t{1} << 20))
      ->capture_default_str();
  command->add_option("--in-flight", args.in_flight, "while the most is measured")
      ->check(CLI::Range(1, 4096))
      ->capture_default_str();
  command->add_option("--share", args.share, "of the most, offered while shards move")
      ->check(CLI::Range(0.01, 1.0))
      ->capture_default_str();
  command->add_option("--rate", args.rate, "operations a second instead of a share");
}

void AddRebalanceBench(CLI::App& app, CLI::App* bench, Context& context) {
  auto args = std::make_shared<BenchArgs>();
  auto* command = bench->add_subcommand(
      "rebalance",
      "what a cluster serves while its shards move; that of the --endpoints named, else one of "
      "processes started for it, which grows and is drained as well");
  AddLoadOptions(command, *args);
  command->add_option("--decreed", args->decreed, "the daemon; default: beside this program");
  command->add_option("--json", args->json, "write the report to this file");
  command->add_option("--html", args->html, "write the report to this file as a page");
  command->add_option("--nodes", args->nodes, "of the cluster that is started, at the beginning")
      ->check(CLI::Range(3, 16))
      ->capture_default_str();
  command->add_option("--grow", args->grow, "nodes added, one when the one before is filled")
      ->check(CLI::Range(1, 8))
      ->capture_default_str();
  command->add_option("--shards", args->shards, "a power of two")->capture_default_str();
  command->add_option("--moves", args->moves, "by an operator, one after the other")
      ->check(CLI::Range(1, 10'000))
      ->capture_default_str();
  command
      ->add_option("--phase-seconds", args->phase_seconds, "of the phases in which nothing moves")
      ->check(CLI::Range(1, 600))
      ->capture_default_str();
  command->add_flag("--control,!--no-control", args->control,
                    "a second run as long as the first, in which nothing moves; default: yes");
  command->add_flag("--judge", args->judge, "status 1 when a target is missed");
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
  auto* command = bench->add_subcommand("report", "a page of reports that --json has written");
  command->add_option("FILE", files->json, "of one benchmark; of several: median and spread")
      ->required();
  command->add_option("--html", files->html, "the page")->required();
  command->callback([&context, files] {
    context.run = [files](Context& c) {
      const Status saved = SavePage(files->json, files->html);
      return saved ? kExitOk : c.Fail(saved.error());
    };
  });
}

}  // namespace

void AddBenchCommand(CLI::App& app, Context& context) {
  auto* bench = app.add_subcommand("bench", "measure");
  bench->require_subcommand(1);
  AddServeBenches(app, bench, context);
  AddMoveBench(bench, context);
  AddRebalanceBench(app, bench, context);
  AddReportCommand(bench, context);
}

}  // namespace decree::cli

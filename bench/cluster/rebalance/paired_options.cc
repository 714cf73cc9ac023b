#include "bench/cluster/rebalance/paired_options.h"

#include <algorithm>

namespace decree::cli {
namespace {

void SetPairedDefaults(const CLI::App& command, RebalanceArgs& args) {
  const auto unless_given = [&]<class T>(const char* option, T& field, std::type_identity_t<T> to) {
    if (command.count(option) == 0) field = to;
  };
  const bool join = args.paired_join;
  unless_given("--nodes", args.nodes, join ? 3 : 4);
  unless_given("--shards", args.shards, join ? 32 : 16);
  unless_given("--keys", args.keys, join ? 200'000 : 500'000);
  unless_given("--value-bytes", args.value_bytes, 256);
  // --grow 0 asks for a control, with or without CPU limits.
  unless_given("--moves", args.moves, command.count("--grow") > 0 ? 0 : std::min(2u, args.shards));
  unless_given("--grow", args.grow, 0);
  unless_given("--warm-up", args.warm_up_s, 5);
  unless_given("--phase-seconds", args.phase_seconds, 1);
  unless_given("--seconds", args.paired_s, join ? 120 : 110);
  unless_given("--drain", args.drain, false);
  unless_given("--control", args.control, false);
  args.closed_loop = true;
  args.together |= join;
  args.per_node |= join;
}

}  // namespace

void AddPairedOptions(CLI::App& command, RebalanceArgs& args) {
  command
      .add_flag("--paired", args.paired,
                "Measure what moves cost a saturated temporary cluster, with 95% intervals. "
                "Windows of at least --phase-seconds (here 1) alternate between --moves at once "
                "(here 2) and none. With --node-cpu and --grow, compare a cluster that grows with "
                "one that does not instead. --moves 0 and --grow 0 are the controls. By default, "
                "values have 256 bytes and there are 500000 keys; for a join, 200000 keys, 3 nodes "
                "and 32 shards.")
      ->excludes("--rate", "--share", "--split", "--observe");
  command
      .add_option("--seconds", args.paired_s,
                  "How long --paired measures its ratio, in seconds; by default 110, or 120 for a "
                  "join.")
      ->check(CLI::Range(1, 3600))
      ->needs("--paired");
}

void CheckPairedOptions(const CLI::App& command, RebalanceArgs& args) {
  const auto refuse_if = [](bool wrong, const std::string& reason) {
    if (wrong) throw CLI::ValidationError("--paired", reason);
  };
  args.paired_join = command.count("--grow") > 0 && !args.node_cpu.empty();
  SetPairedDefaults(command, args);
  refuse_if(args.running,
            "it needs a temporary cluster; omit --endpoints and unset DECREE_ENDPOINTS");
  refuse_if(args.auto_shards(), "splits would disturb it; give a number instead of --shards auto");
  refuse_if(args.drain, "it drains no node; omit --drain");
  refuse_if(args.control, "it repeats no run; instead of --control, use --moves 0 or --grow 0");
  refuse_if(args.grow > 0 && !args.paired_join,
            "nodes that share their cores gain nothing from --grow; add --node-cpu, such as 0.13");
  refuse_if(args.together && !args.paired_join, "--together needs --node-cpu and --grow");
  refuse_if(args.paired_join && args.moves > 0,
            "with --grow, the balancer chooses the moves; omit --moves or --grow");
  refuse_if(args.moves > 0 && args.nodes == 3, "moves need a fourth node; raise --nodes");
  refuse_if(args.moves > args.shards, "--moves " + std::to_string(args.moves) +
                                          " would run at once, but there are only " +
                                          std::to_string(args.shards) + " shards; lower --moves");
}

}  // namespace decree::cli

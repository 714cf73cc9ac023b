#include "bench/cluster/rebalance/paired_join.h"

#include <algorithm>
#include <array>

#include "bench/cluster/rebalance/paired_cluster.h"
#include "bench/cluster/rebalance/settling.h"

namespace decree::cli {
namespace {

constexpr int kMinPhaseWindows = 2;  // an interval needs that many
// Lengths as shares of --seconds.
constexpr double kBaselineShare = 0.1;
constexpr double kNoJoinShare = 0.1;
constexpr double kSettleShare = 0.25;  // leaders follow the moves, and new replicas' caches fill

class SideBySideRun {
 public:
  SideBySideRun(const RebalanceArgs& args, PairedCluster& growing, PairedCluster& control)
      : args_(args), growing_(growing), both_{&growing, &control} {}

  void Run() {
    for (PairedCluster* one : both_) one->Prepare();
    for (PairedCluster* one : both_) one->cluster().Set({{"rebalance", "on"}});
    for (PairedCluster* one : both_) one->StartLoad();
    growing_.cluster().Say("warm_up: " + std::to_string(args_.warm_up_s) + " s");
    SleepSeconds(args_.warm_up_s);
    Phase("baseline", kBaselineShare * args_.paired_s);
    args_.grow > 0 ? Join() : Phase("add_node", kNoJoinShare * args_.paired_s);
    Phase("settle", kSettleShare * args_.paired_s);
    Phase("after", args_.paired_s);
    for (PairedCluster* one : both_) one->StopLoad();
    for (PairedCluster* one : both_) one->Verify();
  }

 private:
  void BeginWindow(const std::string& kind) {
    for (PairedCluster* one : both_) one->BeginWindow(kind);
  }
  void FinishWindow() { SleepSeconds(args_.phase_seconds - growing_.WindowAge()); }

  // Moves are listed with the phase in which they are seen to have ended.
  void EndPhase() {
    for (PairedCluster* one : both_) one->recorder().FollowMoves(kAllMoves);
  }

  void Phase(const std::string& kind, double seconds) {
    growing_.cluster().Say(kind + ": " + FormatSeconds(seconds));
    const double end_s = growing_.recorder().Now() + seconds;
    for (int i = 0; i < kMinPhaseWindows || growing_.recorder().Now() < end_s; ++i) {
      BeginWindow(kind);
      FinishWindow();
    }
    EndPhase();
  }

  void Join() {
    BenchCluster& cluster = growing_.cluster();
    cluster.Say("add_node: growing to " + std::to_string(args_.nodes + args_.grow) +
                " nodes and waiting for the balancer");
    // Otherwise the first new node would get replicas that it must pass on to the next.
    cluster.Set({{"rebalance", "off"}});
    BeginWindow("add_node");
    const double began_s = growing_.recorder().Now();
    int windows = 1;
    const auto poll_nodes = [&] {
      if (growing_.WindowAge() >= args_.phase_seconds) {
        BeginWindow("add_node");
        ++windows;
      }
      return growing_.recorder().PollNodes();
    };
    for (std::uint32_t i = 0; i < args_.grow; ++i) {
      growing_.run().joins_s.push_back(growing_.recorder().Now() - began_s);
      cluster.AddNode();
      poll_nodes();
    }
    cluster.Set({{"rebalance", "on"}});
    AwaitNewestFilled(cluster, /*balancer_on=*/true, poll_nodes);
    for (FinishWindow(); windows < kMinPhaseWindows; FinishWindow()) poll_nodes();
    EndPhase();
  }

  static constexpr std::size_t kAllMoves = 10'000;  // that a cluster keeps

  const RebalanceArgs& args_;
  PairedCluster& growing_;
  const std::array<PairedCluster*, 2> both_;
};

}  // namespace

BenchResult<report::Rebalance> RunPairedJoin(Context& context, const RebalanceArgs& args,
                                             const CpuGroups& cpu) {
  RebalanceArgs constant = args;
  constant.grow = 0;
  constant.node_cpu.resize(args.nodes);
  PairedCluster growing(context, args, &cpu);
  growing.cluster().Say("control cluster, which runs at the same time and does not grow:");
  PairedCluster control(context, constant, &cpu, args.node_cpu.size());
  Recording& run = growing.run();
  run.Attempt([&] { SideBySideRun(args, growing, control).Run(); });
  growing.Close();
  control.Close();
  if (control.measured())
    run.report.paired = ComparePairedJoin(growing.Windows(), control.Windows());
  BenchResult<report::Rebalance> result{RebalanceReport(run, &control.run()), run.problems};
  for (const std::string& problem : control.run().problems)
    result.problems.push_back("control cluster: " + problem);
  return result;
}

}  // namespace decree::cli

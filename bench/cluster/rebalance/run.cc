#include "bench/cluster/rebalance/run.h"

#include <ostream>
#include <utility>

#include "bench/cluster/rebalance/paired_join.h"
#include "bench/cluster/rebalance/paired_moves.h"
#include "bench/cluster/rebalance/placement.h"
#include "bench/cluster/rebalance/recorder.h"
#include "bench/cluster/rebalance/replica_digests.h"
#include "bench/cluster/rebalance/settling.h"
#include "bench/cluster/results/calm.h"
#include "client/cli/bench_machine.h"
#include "client/cli/commands/split_to.h"
#include "client/cli/interrupt.h"
#include "client/cli/signal_guard.h"

namespace decree::cli {
namespace {

constexpr int kRestoreTries = 3;
constexpr std::size_t kMaxSteadyWindows = 8;
// A rate that keeps swinging, as it does with waves of compactions, is averaged over this many.
constexpr std::uint32_t kUnsteadyWindows = 6;

class RebalanceRun {
 public:
  RebalanceRun(Context& context, const RebalanceArgs& args, const CpuGroups* cpu)
      : context_(context),
        args_(args),
        cluster_(context, args, kRunTimeout, cpu),
        recorder_(args, cluster_, run_) {}

  // `original`: the run that this one is the control of, or null.
  Recording Run(const Recording* original) {
    run_.report = {cluster_.Header("rebalance")};
    run_.report.settings = SettingsOf(args_, cluster_.SaySize());
    run_.Attempt([&] { args_.observe_s > 0 ? Observe() : Drive(original); });
    RestoreBalancer();
    recorder_.Close();
    run_.Attempt([&] { cluster_.Stop(); });
    if (args_.observe_s > 0 && !run_.timeline.empty()) {
      LabelObservedPhases(run_);
      bulk::interrupted = false;  // It only ends an observation, whose report is still wanted.
    }
    return std::move(run_);
  }

 private:
  void Observe() {
    run_.report.cluster_settings = cluster_.Settings().json.as_object();
    recorder_.Fill();
    recorder_.Start(args_.rate);
    context_.err << "observing for " << FormatSeconds(args_.observe_s)
                 << "; press Ctrl-C to end early" << std::endl;
    while (recorder_.Now() < args_.observe_s && !Interrupted()) {
      try {
        SleepSeconds(std::min(0.5, args_.observe_s - recorder_.Now()));
        recorder_.PollNodes();
        const admin::Cluster cluster = cluster_.Summary();
        recorder_.FollowMoves();
        recorder_.Enter(CleansUpSplit(cluster) ? "split" : "calm");
      } catch (const BenchFailure&) {
        continue;  // An outage is part of what is observed.
      }
    }
    recorder_.Finish();
  }

  void Drive(const Recording* original) {
    if (args_.running && args_.moves > 0) OrThrow(NextMove(0));  // before anything is written
    if (args_.split && original == nullptr && 2 * ShardCount() > kMaxShards)
      throw BenchFailure({Errc::kInvalidArgument, "--split: a store has at most 4096 shards"});
    recorder_.Fill();
    AwaitIdle();
    if (original != nullptr || !args_.balancer_on()) PauseBalancer(original != nullptr);
    run_.report.cluster_settings = cluster_.Settings().json.as_object();
    report::ShardDigests before, after;
    const auto compare = [&](report::ShardDigests& digests) {
      const auto step = [&] { digests = CompareReplicas(cluster_, run_); };
      original != nullptr ? step() : WithoutBalancer(step);
    };
    compare(before);
    if (!args_.node_cpu.empty()) AwaitQuietNodes(cluster_);
    cluster_.LimitCpu(true);
    recorder_.Start(original != nullptr ? original->report.offered_ops_per_s.value_or(0)
                                        : args_.rate);
    original != nullptr ? Repeat(*original) : RunPhases();
    recorder_.Finish();
    compare(after);
    run_.report.digests = DigestsOf(before, after);
    const auto unwanted = [this](const report::MoveSpan& move) {
      return !args_.auto_shards() || move.phase != "warm_up";
    };
    if (original != nullptr && std::ranges::any_of(run_.moved, unwanted))
      run_.problems.emplace_back("shards moved");
  }

  void PauseBalancer(bool control) {
    if (args_.running && cluster_.Settings().rebalance.on) {
      context_.err << "turning the balancer off until the benchmark ends; after a kill -9, run "
                      "`decree rebalance on`"
                   << std::endl;
      must_restore_ = true;
    }
    cluster_.Set({{"rebalance", "off"}});
    if (control && !args_.running) cluster_.Set({{"repair", "off"}, {"drain", "off"}});
    AwaitIdle();
  }

  void RestoreBalancer() {
    for (int i = 0; must_restore_ && i < kRestoreTries; ++i) {
      try {
        return cluster_.Set({{"rebalance", "on"}});
      } catch (const BenchFailure& failure) {
        context_.err << "cannot turn the balancer back on: " << failure.what() << std::endl;
      }
    }
    if (must_restore_) run_.problems.emplace_back("the rebalance setting is still off");
  }

  void RunPhases() {
    WarmUp();
    const bool moves_first = args_.running || NextMove(0).has_value();
    if (moves_first) MoveShards();
    if (!args_.running) args_.grow > 0 ? AddNodes() : AddNoNode();
    if (!moves_first) MoveShards();
    if (!args_.running && args_.drain) DrainNode();
    if (args_.split) DoubleShards();
    Calm("after");
  }

  void WarmUp() {
    AwaitIdle();
    const std::uint32_t seconds = std::max(args_.warm_up_s, args_.phase_seconds);
    cluster_.Say("warm_up: " + std::to_string(seconds) + " s");
    SleepSeconds(seconds - args_.phase_seconds);
    AwaitSteadyRate();
  }

  // Takes at least one window of --phase-seconds. Splits and moves make it start again.
  void AwaitSteadyRate() {
    if (args_.closed_loop) cluster_.Warn("waiting until the rate is steady");
    std::vector<double> rates;
    steady_ = false;
    for (std::size_t i = 0; i < kMaxSteadyWindows && !steady_; ++i) {
      rates.push_back(recorder_.MeasureRate(args_.phase_seconds));
      if (args_.balancer_on() && AwaitOwnWork()) rates.clear();
      steady_ = !args_.closed_loop || IsSteady(rates);
    }
    if (!steady_) cluster_.Warn("warning: the rate did not become steady; measuring for longer");
  }

  // Returns whether the cluster had anything to split, move or clean up.
  bool AwaitOwnWork() {
    int polls = 0;
    const auto done = [&] {
      ++polls;
      return !CleansUpSplit(cluster_.Summary()) && IsBalanced(cluster_);
    };
    BenchCluster::Await("the end of all splits and moves", done, /*poll_s=*/1);
    return polls > 1;
  }

  // After the moves, leaders follow the load and the caches of new replicas fill.
  void Settle() {
    recorder_.Enter("settle");
    AwaitSteadyRate();
  }

  // The cluster's own moves and splits would conflict with `step`.
  void WithoutBalancer(const std::function<void()>& step) {
    if (!args_.balancer_on()) return step();
    const auto turn = [this](const char* state) {
      cluster_.Set({{"rebalance", state}});
      if (args_.auto_shards()) cluster_.Set({{"split", state}});
    };
    turn("off");
    AwaitIdle();
    step();
    turn("on");
  }

  void Calm(const std::string& name) {
    AwaitIdle();
    recorder_.Enter(name);
    const bool steady = std::exchange(steady_, true);
    const std::uint32_t seconds = args_.phase_seconds * (steady ? 1 : kUnsteadyWindows);
    cluster_.Say(name + ": " + std::to_string(seconds) + " s");
    const double at_s = recorder_.Now();
    const std::vector<double> cores = MeasureCores(cluster_, seconds);
    run_.calms.push_back({at_s, steady, {cores.begin(), cores.end() - 1}, cores.back()});
  }

  void BeginPhase(const std::string& name, const std::string& about) {
    Calm(phases_++ == 0 ? "baseline" : "calm");
    recorder_.Enter(name);
    cluster_.Say(name + ": " + about);
  }

  void MoveShards() {
    if (args_.moves == 0) return;
    BeginPhase("moves", std::to_string(args_.moves) + " shards, one at a time");
    WithoutBalancer([this] {
      for (std::uint32_t i = 0; i < args_.moves; ++i) cluster_.Move(OrThrow(NextMove(i)));
    });
    if (!args_.balancer_on()) return;
    recorder_.Enter("balance");
    AwaitOwnWork();
    Settle();
  }

  void AddNodes() {
    if (!args_.balancer_on()) {
      // What the manual moves have left uneven must not count against the new node.
      if (phases_ > 0) recorder_.Enter("balance");
      cluster_.Set({{"rebalance", "on"}, {"threshold_percent", 1}});
      cluster_.AwaitIdle(BenchCluster::Planned::kNoMove);
      cluster_.Set({{"rebalance", "off"}});
    }
    const std::uint32_t at_once = args_.together ? args_.grow : 1;
    BeginPhase("add_node", "adding " +
                               (at_once > 1 ? std::to_string(at_once) + " nodes" : "a node") +
                               " and waiting for the balancer");
    const double began_s = recorder_.Now();
    if (args_.closed_loop || !args_.node_cpu.empty()) run_.join_s = began_s;
    std::vector<Spread> spreads;
    // Otherwise the first new node would get replicas that it must pass on to the next.
    if (at_once > 1 && args_.balancer_on()) cluster_.Set({{"rebalance", "off"}});
    for (std::uint32_t started = 1; started <= args_.grow; ++started) {
      StartNode(began_s);
      if (started < at_once) continue;
      if (started == at_once) cluster_.Set({{"rebalance", "on"}});
      AwaitNewestFilled(cluster_, args_.balancer_on(), [this] { return recorder_.PollNodes(); });
      spreads.push_back(SpreadOf(recorder_.PollNodes()));
    }
    if (args_.balancer_on()) {
      Settle();
    } else {
      cluster_.Set({{"rebalance", "off"}});
      AwaitIdle();
      recorder_.Enter("calm");
    }
    run_.report.filling = JudgeFilling(spreads, run_.moved, cluster_.Shards(), at_once);
  }

  // Shows how much the throughput changes without a join.
  void AddNoNode() {
    BeginPhase("settle", "no node joins");
    run_.join_s = recorder_.Now();
    Settle();
  }

  void StartNode(double phase_began_s) {
    run_.joins_s.push_back(recorder_.Now() - phase_began_s);
    cluster_.AddNode();
    recorder_.PollNodes();
  }

  void DrainNode() {
    const DemoNode& node = cluster_.local()->nodes()[1];
    BeginPhase("drain", "node " + std::to_string(node.id));
    cluster_.Call("POST", "nodes/" + std::to_string(node.id) + ":drain");
    AwaitNode(node, [](const admin::Node& listed) { return listed.state == "drained"; });
    if (args_.balancer_on()) Settle();
  }

  void DoubleShards() {
    const std::uint32_t target = 2 * ShardCount();
    BeginPhase("split", "to " + std::to_string(target) + " shards");
    Context local(context_.in, context_.out, context_.err);
    if (!args_.running) local.endpoints = cluster_.local()->Endpoints().front();
    WithoutBalancer([&] {
      OrThrow(SplitShards(args_.running ? context_ : local, {.target = target, .watch = true}));
    });
    if (args_.balancer_on()) Settle();
  }

  void Repeat(const Recording& original) {
    for (const Interval& interval : ByName(original.timeline)) {
      recorder_.Enter(interval.name);
      cluster_.Say("control: " + interval.name + ", " + FormatSeconds(interval.seconds()));
      const double began_s = recorder_.Now();
      for (std::size_t i = 0; interval.name == "add_node" && i < original.joins_s.size(); ++i) {
        SleepSeconds(began_s + original.joins_s[i] - recorder_.Now());
        StartNode(began_s);
      }
      SleepSeconds(began_s + interval.seconds() - recorder_.Now());
      // Until here, the original run may have split too.
      if (interval.name != "warm_up" || !args_.auto_shards()) continue;
      cluster_.Set({{"split", "off"}});
      AwaitIdle();
    }
  }

  void AwaitNode(const DemoNode& node, const std::function<bool(const admin::Node&)>& done) {
    const auto matches = [&](const admin::Node& one) { return one.id == node.id && done(one); };
    BenchCluster::Await("the moves of node " + std::to_string(node.id),
                        [&] { return std::ranges::any_of(recorder_.PollNodes().nodes, matches); });
  }
  void AwaitIdle() { cluster_.AwaitIdle(); }
  std::uint32_t ShardCount() { return static_cast<std::uint32_t>(cluster_.Summary().shards); }
  Result<admin::MoveRequest> NextMove(std::uint32_t number) {
    return ChooseMove(cluster_.Shards(), recorder_.PollNodes(), number);
  }

  Context& context_;
  const RebalanceArgs& args_;
  BenchCluster cluster_;
  Recording run_;
  Recorder recorder_;
  int phases_ = 0;
  bool steady_ = true;  // false: the wait before the next calm interval was given up
  bool must_restore_ = false;
};

// A cluster that does not start also gets a report. One that cannot be reached is an error.
Recording RecordRun(Context& context, const RebalanceArgs& args, const CpuGroups* cpu,
                    const Recording* original) try {
  return RebalanceRun(context, args, cpu).Run(original);
} catch (const BenchFailure& failure) {
  if (args.running && original == nullptr) throw;
  Recording failed{.report = {{.benchmark = "rebalance", .machine = MachineJson({})}},
                   .problems = {failure.what()}};
  failed.report.settings = SettingsOf(args, {.nodes = args.nodes, .shards = args.shards});
  return failed;
}

}  // namespace

report::RebalanceSettings SettingsOf(const RebalanceArgs& args, const report::ClusterSize& size) {
  constexpr const char* kDistributions[] = {"uniform", "zipfian", "latest"};
  report::RebalanceSettings settings{size};
  settings.running = args.running;
  settings.grow = args.running ? 0 : args.grow;
  settings.together = args.together;
  settings.drain = args.drain && !args.running;
  settings.node_cpu = args.node_cpu;
  settings.auto_shards = args.auto_shards();
  settings.balancer_on = args.balancer_on();
  settings.keys = args.keys;
  settings.value_bytes = args.value_bytes;
  settings.workload = args.mix().name;
  settings.distribution = kDistributions[static_cast<int>(args.mix().keys)];
  settings.protocol = args.protocol;
  settings.closed_loop = args.closed_loop;
  settings.in_flight = args.in_flight;
  settings.per_node = args.per_node;
  settings.warm_up = args.warm_up_s;
  settings.share = args.share;
  settings.rate = args.rate;
  settings.moves = args.moves;
  settings.split = args.split;
  settings.observe_s = args.observe_s;
  settings.phase_seconds = args.phase_seconds;
  settings.control = args.control;
  if (args.paired) {
    settings.paired = true;
    settings.seconds = args.paired_s;
  }
  return settings;
}

Mix RebalanceArgs::mix() const {
  Mix mix = *FindMix(workload.empty() ? "a" : workload);
  if (workload.empty() || distribution == "uniform") mix.keys = KeyChoice::kUniform;
  if (distribution == "zipfian") mix.keys = KeyChoice::kZipfian;
  return mix;
}

BenchResult<report::Rebalance> RunBench(Context& context, const RebalanceArgs& args) {
  const SignalGuard guard;
  std::vector<double> cores = args.node_cpu;
  if (args.paired_join) std::copy_n(args.node_cpu.begin(), args.nodes, std::back_inserter(cores));
  const std::unique_ptr<CpuGroups> cpu =
      cores.empty() ? nullptr : OrThrow(CpuGroups::Create(cores));
  if (const std::string shortage = CpuShortage(cores); !shortage.empty())
    context.err << "warning: " << shortage << std::endl;
  if (args.running && args.rate <= 0)
    context.err << "warning: without --rate, this benchmark saturates the cluster" << std::endl;
  if (context.format() == Format::kPlain && context.format_text.empty())
    context.err << "note: a pipe gets tables without headers; add `-o table` for readable ones\n";
  if (args.paired_join) return RunPairedJoin(context, args, *cpu);
  if (args.paired) return RunPairedMoves(context, args, cpu.get());
  const Recording run = RecordRun(context, args, cpu.get(), nullptr);
  if (!args.control || !run.problems.empty() || Interrupted())
    return {RebalanceReport(run), run.problems};
  if (!context.json_wanted()) context.out << "control run: the same load without moves\n";
  Recording control = RecordRun(context, args, cpu.get(), &run);
  BenchResult<report::Rebalance> result{RebalanceReport(run, &control),
                                        std::move(control.problems)};
  for (std::string& problem : result.problems) problem.insert(0, "control run: ");
  return result;
}

}  // namespace decree::cli

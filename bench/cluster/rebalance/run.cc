#include "bench/cluster/rebalance/run.h"

#include <ostream>

#include "bench/cluster/rebalance/placement.h"
#include "bench/cluster/rebalance/recorder.h"
#include "client/cli/commands/checker.h"
#include "client/cli/commands/split_to.h"
#include "client/cli/interrupt.h"
#include "client/cli/signal_guard.h"

namespace decree::cli {
namespace {

constexpr std::chrono::seconds kRunTimeout{10};
constexpr int kRestoreTries = 3;

json::object SettingsJson(const RebalanceArgs& args, json::object size) {
  constexpr const char* kDistributions[] = {"uniform", "zipfian", "latest"};
  size.insert({{"running", args.running},
               {"grow", args.running ? 0 : args.grow},
               {"keys", args.keys},
               {"value_bytes", args.value_bytes},
               {"workload", args.mix().name},
               {"distribution", kDistributions[static_cast<int>(args.mix().keys)]},
               {"protocol", args.protocol},
               {"closed_loop", args.closed_loop},
               {"in_flight", args.in_flight},
               {"share", args.share},
               {"rate", args.rate},
               {"moves", args.moves},
               {"split", args.split},
               {"observe_s", args.observe_s},
               {"phase_seconds", args.phase_seconds},
               {"control", args.control}});
  return size;
}

class RebalanceRun {
 public:
  RebalanceRun(Context& context, const RebalanceArgs& args)
      : context_(context),
        args_(args),
        cluster_(context, args, kRunTimeout),
        recorder_(context, args, cluster_, run_) {}

  // `original`: the run that this one is the control of, or null.
  Recording Run(const Recording* original) {
    run_.report = cluster_.Header("rebalance");
    run_.report["settings"] = SettingsJson(args_, cluster_.SaySize());
    run_.report["filling"] = FillingJson({}, {}, {});
    Attempt([&] { args_.observe_s > 0 ? Observe() : Drive(original); });
    RestoreBalancer();
    recorder_.Close();
    Attempt([&] { cluster_.Stop(); });
    if (args_.observe_s > 0 && !run_.timeline.empty()) {
      LabelObservedPhases(run_);
      bulk::interrupted = false;  // It only ends an observation, whose report is still wanted.
    }
    return std::move(run_);
  }

 private:
  // A run that fails still has a report.
  void Attempt(const std::function<void()>& step) {
    try {
      step();
    } catch (const std::exception& failure) {
      run_.problems.emplace_back(failure.what());
    }
  }

  void Observe() {
    run_.report["cluster_settings"] = cluster_.Get("settings");
    recorder_.Fill();
    recorder_.Start(args_.rate);
    context_.err << "observing for " << FormatSeconds(args_.observe_s)
                 << "; press Ctrl-C to end early" << std::endl;
    while (recorder_.Now() < args_.observe_s && !Interrupted()) {
      try {
        SleepSeconds(std::min(0.5, args_.observe_s - recorder_.Now()));
        recorder_.PollNodes();
        const json::value cluster = cluster_.Get("cluster");
        recorder_.FollowMoves();
        const bool cleans_up =
            Number(cluster, "shards_sweeping") + Number(cluster, "shards_compacting") > 0;
        recorder_.Enter(cleans_up ? "split" : "calm");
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
    PauseBalancer(original != nullptr);
    const json::object before = CompareReplicas();
    recorder_.Start(original != nullptr ? Number(original->report, "offered_ops_per_s")
                                        : args_.rate);
    original != nullptr ? Repeat(*original) : RunPhases();
    recorder_.Finish();
    const json::object after = CompareReplicas();
    run_.report["digests"] = {
        {"shards", ShardCount()}, {"unequal", unequal_}, {"before", before}, {"after", after}};
    if (original != nullptr && !run_.moved.empty()) run_.problems.emplace_back("shards moved");
  }

  void PauseBalancer(bool control) {
    if (args_.running && At(cluster_.Get("settings"), "rebalance") == "on") {
      context_.err << "turning the balancer off until the benchmark ends; after a kill -9, run "
                      "`decree rebalance on`"
                   << std::endl;
      must_restore_ = true;
    }
    cluster_.Set({{"rebalance", "off"}});
    if (control && !args_.running) cluster_.Set({{"repair", "off"}, {"drain", "off"}});
    AwaitIdle();
    run_.report["cluster_settings"] = cluster_.Get("settings");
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
    Calm("warm_up");
    const bool moves_first = args_.running || NextMove(0).has_value();
    if (moves_first) MoveShards();
    if (!args_.running) AddNodes();
    if (!moves_first) MoveShards();
    if (!args_.running) DrainNode();
    if (args_.split) DoubleShards();
    Calm("after");
  }

  void Calm(const std::string& name) {
    AwaitIdle();
    recorder_.Enter(name);
    cluster_.Say(name + ": " + std::to_string(args_.phase_seconds) + " s");
    SleepSeconds(args_.phase_seconds);
  }

  void BeginPhase(const std::string& name, const std::string& about) {
    Calm(phases_++ == 0 ? "baseline" : "calm");
    recorder_.Enter(name);
    cluster_.Say(name + ": " + about);
  }

  void MoveShards() {
    if (args_.moves == 0) return;
    BeginPhase("moves", std::to_string(args_.moves) + " shards, one at a time");
    for (std::uint32_t i = 0; i < args_.moves; ++i) cluster_.Move(OrThrow(NextMove(i)));
  }

  void AddNodes() {
    // What the manual moves have left uneven must not count against the new node.
    if (phases_ > 0) recorder_.Enter("balance");
    cluster_.Set({{"rebalance", "on"}, {"threshold_percent", 1}});
    cluster_.AwaitIdle({"moves"});
    cluster_.Set({{"rebalance", "off"}});
    BeginPhase("add_node", "adding a node and waiting for the balancer");
    const double began_s = recorder_.Now();
    cluster_.Set({{"rebalance", "on"}});
    std::vector<Spread> spreads;
    for (std::uint32_t i = 0; i < args_.grow; ++i) {
      StartNode(began_s);
      AwaitNode(cluster_.local()->nodes().back(),
                [](const auto& node) { return At(node, "replicas") != 0; });
      cluster_.AwaitIdle({"moves"});
      spreads.push_back(SpreadOf(recorder_.PollNodes()));
    }
    cluster_.Set({{"rebalance", "off"}});
    AwaitIdle();
    recorder_.Enter("calm");
    run_.report["filling"] = FillingJson(spreads, run_.moved, cluster_.Get("shards"));
  }

  void StartNode(double phase_began_s) {
    run_.joins_s.push_back(recorder_.Now() - phase_began_s);
    OrThrow(cluster_.local()->AddNode());
    recorder_.PollNodes();
  }

  void DrainNode() {
    const DemoNode& node = cluster_.local()->nodes()[1];
    BeginPhase("drain", "node " + std::to_string(node.id));
    cluster_.Call("POST", "nodes/" + std::to_string(node.id) + ":drain", {});
    AwaitNode(node, [](const json::value& listed) { return At(listed, "state") == "drained"; });
  }

  void DoubleShards() {
    const std::uint32_t target = 2 * ShardCount();
    BeginPhase("split", "to " + std::to_string(target) + " shards");
    Context local(context_.in, context_.out, context_.err);
    if (!args_.running) local.endpoints = cluster_.local()->Endpoints().front();
    OrThrow(SplitShards(args_.running ? context_ : local, {.target = target, .watch = true}));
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
    }
  }

  json::object CompareReplicas() {
    cluster_.Say("comparing replicas");
    const json::value shards = cluster_.Get("shards");
    json::array digests;
    std::size_t equal = 0;
    for (const json::value& shard : List(shards, "shards")) {
      if (Interrupted()) throw BenchFailure(GivenUp());
      const ShardCheck check = OrThrow(CheckShard(cluster_.db(), Field(shard, "id"), kRunTimeout));
      const json::array& replicas = List(check.answer, "replicas");
      digests.emplace_back(replicas.empty() ? "-" : Field(replicas.front(), "digest"));
      equal += check.equal;
      if (!check.equal) run_.problems.push_back("shard " + check.shard + ": " + check.problem);
    }
    unequal_ = std::max(unequal_, digests.size() - equal);
    return {{"equal", equal}, {"digests", digests}};
  }

  void AwaitNode(const DemoNode& node, const std::function<bool(const json::value&)>& done) {
    const auto matches = [&](const json::value& one) {
      return At(one, "id") == node.id && done(one);
    };
    BenchCluster::Await("the moves of node " + std::to_string(node.id), [&] {
      return std::ranges::any_of(List(recorder_.PollNodes(), "nodes"), matches);
    });
  }
  void AwaitIdle() { cluster_.AwaitIdle({}); }
  std::uint32_t ShardCount() {
    return cluster_.Get("cluster").at("shards").to_number<std::uint32_t>();
  }
  Result<json::object> NextMove(std::uint32_t number) {
    return ChooseMove(cluster_.Get("shards"), recorder_.PollNodes(), number);
  }

  Context& context_;
  const RebalanceArgs& args_;
  BenchCluster cluster_;
  Recording run_;
  Recorder recorder_;
  int phases_ = 0;
  std::size_t unequal_ = 0;  // shards, in the worse comparison
  bool must_restore_ = false;
};

// A cluster that does not start also gets a report. One that cannot be reached is an error.
Recording RecordRun(Context& context, const RebalanceArgs& args, const Recording* original) try {
  return RebalanceRun(context, args).Run(original);
} catch (const BenchFailure& failure) {
  if (args.running && original == nullptr) throw;
  return {.report = {{"benchmark", "rebalance"}, {"version", DECREE_VERSION}},
          .problems = {failure.what()}};
}

}  // namespace

Mix RebalanceArgs::mix() const {
  Mix mix = *FindMix(workload.empty() ? "a" : workload);
  if (workload.empty() || distribution == "uniform") mix.keys = KeyChoice::kUniform;
  if (distribution == "zipfian") mix.keys = KeyChoice::kZipfian;
  return mix;
}

BenchResult RunBench(Context& context, const RebalanceArgs& args) {
  const SignalGuard guard;
  const Recording run = RecordRun(context, args, nullptr);
  if (!args.control || !run.problems.empty() || Interrupted())
    return {RebalanceReport(run, nullptr), run.problems};
  if (!context.json_wanted()) context.out << "control run: the same load without moves\n";
  Recording control = RecordRun(context, args, &run);
  BenchResult result{RebalanceReport(run, RebalanceReport(control, nullptr)),
                     std::move(control.problems)};
  for (std::string& problem : result.problems) problem.insert(0, "control run: ");
  return result;
}

}  // namespace decree::cli

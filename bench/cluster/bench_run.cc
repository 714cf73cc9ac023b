#include "bench/cluster/bench_run.h"

#include <algorithm>
#include <array>

#include "bench/cluster/bench_wait.h"
#include "bench/cluster/load/bench_client.h"
#include "bench/cluster/results/bench_timeline.h"
#include "client/bulk/known_ranges.h"
#include "client/cli/bench_machine.h"
#include "client/cli/commands/checker.h"
#include "client/cli/interrupt.h"

namespace decree::cli {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds kRunTimeout{10'000};

}  // namespace

RunFigures BenchRun::Run() {
  Status done = RunPhases();
  if (load_) load_->Stop();
  if (done) done = CompareDigests(figures_.after);
  if (done) done = CheckHistory();
  if (!done) figures_.problems.push_back(done.error().ToString());
  GiveBack();
  if (load_) {
    figures_.phases = load_->phases();
    figures_.seconds = load_->seconds();
    figures_.judged = load_->judge().judged();
    figures_.violations = load_->judge().violations();
    figures_.unresolved = load_->judge().unresolved();
    figures_.complaints = load_->complaints();
  }
  if (figures_.violations > 0) figures_.problems.push_back("the history is not linearizable");
  load_.reset();
  db_.reset();
  if (cluster_ && !cluster_->Stop() && !Interrupted()) {
    figures_.problems.push_back("a node did not shut down cleanly");
  }
  return std::move(figures_);
}

Status BenchRun::RunPhases() {
  using Step = Status (BenchRun::*)();
  for (const Step step : {&BenchRun::StartCluster, &BenchRun::Prepare, &BenchRun::NoteSettings}) {
    if (auto ok = (this->*step)(); !ok) return ok;
  }
  Start();
  if (repeated_) return Repeat();
  if (auto ok = Rest("warm_up"); !ok) return ok;
  if (auto ok = Enter("baseline"); !ok) return ok;
  if (auto ok = Rest("baseline"); !ok) return ok;
  if (auto ok = MoveAndGrow(); !ok) return ok;
  if (auto ok = AwaitRest("the cluster to become healthy and idle"); !ok) return ok;
  if (auto ok = Enter("after"); !ok) return ok;
  if (auto ok = Rest("after"); !ok) return ok;
  const Status noted = NoteDisks();
  load_->Stop();
  return noted;
}

void BenchRun::Start() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  figures_.began_ms = std::chrono::duration<double, std::milli>(now).count();
  phase_ = "warm_up";
  load_->Start(figures_.rate, phase_);
}

Status BenchRun::Enter(const std::string& phase) {
  if (auto ok = NoteDisks(); !ok) return ok;
  phase_ = phase;
  load_->Enter(phase);
  return {};
}

Status BenchRun::NoteDisks() {
  const auto nodes = GetJson(*db_, "/v1/admin/nodes");
  if (!nodes) return nodes.error();
  const auto shards = GetJson(*db_, "/v1/admin/shards");
  if (!shards) return shards.error();
  figures_.disks.push_back({{"phase", phase_}, {"disks", DisksJson(*nodes, *shards)}});
  return {};
}

Status BenchRun::StartCluster() {
  ClientOptions options;
  if (args_.running) {
    options = *args_.running;
  } else if (auto ok = StartNodes(options); !ok) {
    return ok;
  }
  options.timeout = kRunTimeout;
  auto db = ConnectCounting(options, counts_);
  if (!db) return db.error();
  db_.emplace(std::move(*db));
  if (!args_.running) return AwaitLeaders(*db_, kBenchPatience);
  const auto move = FindMove(0);  // before anything is written to it
  return move ? Status() : Status(move.error());
}

Status BenchRun::StartNodes(ClientOptions& options) {
  say_(std::to_string(args_.nodes) + " nodes, " + std::to_string(args_.shards) + " shards");
  if (auto ok = DemoCluster::Make(args_.decreed, "decree-bench", args_.shards, cluster_); !ok) {
    return ok;
  }
  for (std::uint32_t i = 0; i < args_.nodes; ++i) {
    if (auto ok = cluster_->AddNode(); !ok) return ok;
  }
  options.endpoints = cluster_->Endpoints();
  figures_.sync_us = MeasureSync(cluster_->directory());
  return {};
}

// The rows, and the rate. A control run finds the most as well, so that it has served as much.
Status BenchRun::Prepare() {
  BenchLoadOptions options{args_.shards, args_.keys, args_.value_bytes, 1, counts_};
  load_ = std::make_unique<BenchLoad>(*db_, std::move(options));
  say_("fill: " + std::to_string(args_.keys) + " keys of " + FormatBytes(args_.value_bytes));
  if (auto ok = load_->Fill(); !ok) return ok;
  if (auto ok = AwaitRest("the cluster to become healthy and idle"); !ok) return ok;
  if (auto ok = CompareDigests(figures_.before); !ok) return ok;
  figures_.rate = args_.rate;
  if (args_.rate <= 0) {
    figures_.most = load_->MeasureMost(args_.in_flight, std::chrono::seconds(args_.phase_seconds));
    say_("peak throughput: " + FormatCount(figures_.most) + " operations/s with " +
         std::to_string(args_.in_flight) + " in flight");
    figures_.rate = figures_.most * args_.share;
  }
  if (repeated_) figures_.rate = repeated_->rate;
  if (figures_.rate > 0) return {};
  return Error(Errc::kUnavailable, "cannot measure peak throughput: no request succeeded");
}

// From here on nothing moves but what a phase asks for.
Status BenchRun::NoteSettings() {
  json::object off{{"rebalance", "off"}};
  if (args_.running) {
    const auto before = GetJson(*db_, "/v1/admin/settings");
    if (!before) return before.error();
    rebalance_ = Field(*before, "rebalance");
  } else if (repeated_) {
    off = {{"rebalance", "off"}, {"repair", "off"}, {"drain", "off"}};
  }
  if (auto ok = Patch(off); !ok) return ok;
  if (auto ok = AwaitRest("the cluster to become healthy and idle"); !ok) return ok;
  auto settings = GetJson(*db_, "/v1/admin/settings");
  if (!settings) return settings.error();
  figures_.settings = std::move(*settings);
  if (cluster_) {
    figures_.daemon =
        DaemonConfig(cluster_->nodes().front().command, cluster_->directory() + "/print-config");
  }
  MoveFigures before;
  return NoteMoves(before);
}

// Also after Ctrl-C.
void BenchRun::GiveBack() {
  if (rebalance_.empty()) return;
  const Status given = Patch({{"rebalance", rebalance_}});
  if (!given) {
    figures_.problems.push_back("the rebalance setting is still off; cannot restore it to " +
                                rebalance_ + ": " + given.error().ToString());
  }
}

Status BenchRun::MoveAndGrow() {
  if (args_.running) return MoveShards();
  using Step = Status (BenchRun::*)();
  std::array<Step, 3> steps = {&BenchRun::MoveShards, &BenchRun::AddNodes, &BenchRun::DrainNode};
  const auto shard = GetJson(*db_, "/v1/admin/shards/0");
  if (!shard) return shard.error();
  const bool everywhere = List(*shard, "replicas").size() >= cluster_->nodes().size();
  if (everywhere) std::swap(steps[0], steps[1]);
  for (const Step step : steps) {
    if (auto ok = (this->*step)(); !ok) return ok;
  }
  return {};
}

// Of the run before, what followed the filling and the search for the most.
Status BenchRun::Repeat() {
  const auto& phases = repeated_->phases;
  auto phase = std::find_if(phases.begin(), phases.end(),
                            [](const BenchPhase& one) { return one.name == "warm_up"; });
  for (; phase != phases.end(); ++phase) {
    if (auto ok = RepeatPhase(*phase); !ok) return ok;
  }
  const Status noted = NoteDisks();
  load_->Stop();
  return noted ? ExpectNoMoves() : noted;
}

Status BenchRun::RepeatPhase(const BenchPhase& phase) {
  if (phase.name != "warm_up") {
    if (auto ok = Enter(phase.name); !ok) return ok;
  }
  say_("control: " + phase.name + ", " + FormatSeconds(phase.seconds));
  const auto began = Clock::now();
  const auto left = [began](double until) {
    return until - std::chrono::duration<double>(Clock::now() - began).count();
  };
  if (phase.name == "add_node") {
    grow_began_ = began;
    for (const double join : repeated_->joins_s) {
      if (auto ok = RestFor(left(join)); !ok) return ok;
      if (auto ok = StartNode(); !ok) return ok;
    }
  }
  return RestFor(left(phase.seconds));
}

Status BenchRun::Rest(const std::string& phase) {
  say_(phase + ": " + std::to_string(args_.phase_seconds) + " s");
  return RestFor(args_.phase_seconds);
}

Status BenchRun::RestFor(double seconds) {
  const auto end = Clock::now() + std::chrono::duration_cast<Clock::duration>(
                                      std::chrono::duration<double>(std::max(0.0, seconds)));
  return SleepUntil(end) ? Status() : Status(Error(Errc::kCancelled, "interrupted"));
}

// What the balancer of a running cluster would do is its own affair.
Status BenchRun::AwaitRest(const std::string& what) {
  if (args_.running) return AwaitHealth(*db_, what, kBenchPatience);
  return cli::AwaitRest(*db_, what, kBenchPatience);
}

Status BenchRun::CompareDigests(DigestFigures& figures) {
  say_("comparing replica digests");
  if (const auto roots = db_->ShardCount(); !roots) return roots.error();
  for (const ShardAtDepth each : bulk::KnownRanges(*db_, args_.shards).All()) {
    const std::uint32_t shard = each.id.value;
    const auto checked = CheckShard(*db_, std::to_string(shard), kRunTimeout);
    if (!checked) return checked.error();
    const json::array& replicas = List(checked->answer, "replicas");
    figures.digests.push_back(replicas.empty() ? "-" : Field(replicas.front(), "digest"));
    figures.equal += checked->equal;
    if (!checked->equal) {
      figures_.problems.push_back("shard " + std::to_string(shard) + ": " + checked->problem);
    }
  }
  return {};
}

Status BenchRun::CheckHistory() {
  say_("reading back every key");
  return load_->ReadBack();
}

Status BenchRun::Patch(const json::object& settings) {
  const auto reply = db_->Admin("PATCH", "/v1/admin/settings", json::serialize(settings));
  if (!reply) return reply.error();
  return reply->status == 200 ? Status() : Status(Error(Errc::kIo, reply->body));
}

}  // namespace decree::cli

#include "bench/cluster/rebalance/recorder.h"

#include <algorithm>
#include <cmath>

#include "bench/cluster/results/bench_timeline.h"
#include "client/cli/interrupt.h"

namespace decree::cli {

Recorder::Recorder(const RebalanceArgs& args, BenchCluster& cluster, Recording& run)
    : args_(args),
      cluster_(cluster),
      run_(run),
      roots_(OrThrow(cluster.db().ShardCount())),
      data_({args.keys, args.value_bytes, Dataset::Numbered(kBenchPrefix), /*checked=*/true,
             roots_}) {
  PollNodes();
  if (args.protocol != "http") return;
  HttpPool::Options options{.per_node = args.per_node};
  options.connections = std::max(args.in_flight, args.closed_loop ? 1 : options.connections);
  http_ = cluster.ConnectHttp(options);
}

void Recorder::Close() {
  if (load_) {
    run_.timeline = load_->Stop();
    std::ranges::copy(load_->complaints(), std::back_inserter(complaints_));
  }
  const VersionJudge& history = data_.history();
  std::ranges::copy(history.complaints(), std::back_inserter(complaints_));
  if (history.violations() > 0) run_.problems.emplace_back("the history is not linearizable");
  run_.report.complaints = complaints_;
  run_.report.history = report::History{.operations = history.judged(),
                                        .violations = history.violations(),
                                        .writes_of_unknown_fate = history.unresolved(),
                                        .linearizable = history.violations() == 0};
}

void Recorder::Fill() {
  cluster_.Say("fill: " + std::to_string(args_.keys) + " keys of " +
               FormatBytes(static_cast<double>(args_.value_bytes)));
  if (args_.observe_s <= 0 || args_.rate <= 0) return OrThrow(data_.Fill(cluster_.db()));
  // An observed cluster has other clients, so the fill keeps to the rate too.
  const auto keys = static_cast<double>(args_.keys);
  cluster_.Warn("filling at --rate takes at least " + FormatSeconds(keys / args_.rate) +
                "; fewer --keys shorten it");
  const auto step = static_cast<std::uint64_t>(std::min(keys, std::ceil(args_.rate / 10)));
  for (std::uint64_t first = 0; first < args_.keys; first += step) {
    const auto began = std::chrono::steady_clock::now();
    OrThrow(data_.Fill(cluster_.db(), first, std::min(step, args_.keys - first)));
    const std::chrono::duration<double> took = std::chrono::steady_clock::now() - began;
    SleepSeconds(static_cast<double>(step) / args_.rate - took.count());
  }
}

void Recorder::Start(double rate) {
  const KeyTransport transport = http_ ? http_->transport() : NativeTransport(cluster_.db());
  LoadOptions options{0, in_flight_, roots_, cluster_.counts()};
  // A control run measures the peak as well, so that it has served as much.
  if (!args_.closed_loop && args_.rate <= 0) {
    cluster_.Warn("measuring the peak throughput, which saturates the cluster; --rate skips this");
    Load peak(data_.Requests(args_.mix(), transport, 0), options, "most");
    peak.Start();
    SleepSeconds(args_.phase_seconds);
    run_.peak = ByName(peak.Stop()).front();
    complaints_ = peak.complaints();
    cluster_.Say("peak throughput: " + FormatCount(run_.peak->rate()) + " operations/s with " +
                 std::to_string(args_.in_flight) + " in flight");
    if (rate <= 0) rate = run_.peak->rate() * args_.share;
    if (rate <= 0)
      throw BenchFailure(
          {Errc::kUnavailable, "cannot measure peak throughput: no request succeeded"});
  }
  if (!args_.closed_loop) options = {.rate = rate, .shards = roots_, .counts = cluster_.counts()};
  const RequestSource requests = data_.Requests(args_.mix(), transport, 1);
  NoteMoves(false);
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  began_ms_ = std::chrono::duration<double, std::milli>(now).count();
  load_.emplace(requests, options, interval_).Start();
  run_.report.began_ms = began_ms_;
  run_.report.offered_ops_per_s = options.rate;
}

double Recorder::MeasureRate(double seconds) {
  const auto served = [this] { return static_cast<double>(load_->requests() - load_->failed()); };
  const double from_s = Now();
  const double before = served();
  SleepSeconds(seconds);
  return (served() - before) / (Now() - from_s);
}

void Recorder::Enter(const std::string& name) {
  if (name == interval_) return;
  EndInterval();
  load_->Enter(interval_ = name);
}

void Recorder::EndInterval() {
  NoteMoves(false);
  const admin::Nodes nodes = PollNodes();
  if (interval_ == "calm" || interval_ == "balance" || interval_ == "settle") return;
  run_.disks.push_back({interval_, DiskLoads(nodes, cluster_.Shards())});
}

admin::Nodes Recorder::PollNodes() {
  admin::Nodes nodes = cluster_.Nodes();
  for (const admin::Node& node : nodes.nodes) {
    const std::string& state = node.state;
    const std::string before = std::exchange(node_states_[node.id], state);
    if (before != state && (load_ || state == "draining")) {
      run_.events.push_back({.at_s = load_ ? Now() : 0,
                             .node = node.id,
                             .state = load_ && before.empty() ? "joined" : state});
    }
  }
  if (const auto addresses = HttpAddresses(nodes); http_ && !addresses.empty())
    http_->SetAddresses(addresses);
  const auto serving = std::ranges::count_if(nodes.nodes, ServesRequests);
  if (args_.per_node && serving > 0) {
    in_flight_ = args_.in_flight * static_cast<std::size_t>(serving);
    if (load_) load_->SetInFlight(in_flight_);
  }
  return nodes;
}

std::vector<ShardId> Recorder::NoteMoves(bool also_running, const std::string& query) {
  const auto listed = cluster_.Call<admin::Moves>("GET", "moves" + query);
  std::vector<ShardId> running;
  for (const admin::Move& move : listed.moves) {
    if (!move.ended()) running.push_back(move.shard);
    if (!(move.ended() || also_running) || !noted_moves_.insert(move.id).second || !load_) continue;
    report::MoveSpan& span = run_.moved.emplace_back(SpanOf(move, began_ms_));
    span.phase = interval_;
    if (span.running) span.to_s = Now();
  }
  return running;
}

void Recorder::Finish() {
  load_->Stop();
  cluster_.LimitCpu(false);
  NoteMoves(true);
  interval_ = "after";
  EndInterval();
  if (Interrupted()) return;
  cluster_.Say("reading back every key");
  OrThrow(data_.ReadBack(cluster_.db()));
}

}  // namespace decree::cli

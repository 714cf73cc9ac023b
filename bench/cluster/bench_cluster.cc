#include "bench/cluster/bench_cluster.h"

#include <sys/resource.h>

#include <algorithm>
#include <cstdlib>
#include <future>
#include <ostream>
#include <thread>

#include "bench/cluster/load/load.h"
#include "client/cli/bench_machine.h"
#include "client/cli/commands/move_view.h"
#include "client/cli/interrupt.h"

namespace decree::cli {

BenchCluster::BenchCluster(Context& context, const BenchArgs& args,
                           std::chrono::milliseconds timeout, const CpuGroups* cpu,
                           std::size_t first_group)
    : context_(context), cpu_(cpu), first_group_(first_group) {
  if (!args.running) {
    // The daily comparison of replicas waits for moves, so it would slow only calm intervals. Not a
    // flag, which an old --decreed would refuse.
    ::setenv("DECREE_COMPARE_EVERY_S", "0", /*replace=*/0);  // NOLINT(concurrency-mt-unsafe)
    OrThrow(DemoCluster::Make(args.decreed, "decree-bench", args.shards, local_));
    for (std::uint32_t i = 0; i < args.nodes; ++i) {
      AddNode();
      LimitCpu(false);
    }
    sync_us_ = MeasureSync(local_->directory());
    daemon_ = DaemonConfig(local_->nodes().front().command, local_->directory() + "/print-config");
  }
  options_ = local_ ? ClientOptions{local_->Endpoints()} : OrThrow(context.ConnectOptions());
  options_.timeout = timeout;
  db_ = OrThrow(ConnectCounting(options_, counts_));
  if (local_) AwaitIdle(Planned::kNothing);
}

report::Header BenchCluster::Header(const std::string& benchmark) const {
  return {.benchmark = benchmark, .machine = MachineJson(sync_us_), .daemon = daemon_};
}

report::ClusterSize BenchCluster::SaySize() {
  const admin::Cluster cluster = Summary();
  Say((local_ ? "" : "using a running cluster: ") + CellText(cluster.nodes_up) + " nodes, " +
      CellText(cluster.shards) + " shards");
  return {.nodes = cluster.nodes_up, .shards = cluster.shards};
}

void BenchCluster::Say(const std::string& progress) const {
  if (!context_.json_wanted()) context_.out << progress << std::endl;
}

void BenchCluster::AddNode() {
  if (cpu_ == nullptr) return OrThrow(local_->AddNode());
  const std::size_t group = first_group_ + local_->nodes().size();
  OrThrow(cpu_->SetLimited(group, true));
  OrThrow(local_->AddNode(cpu_->Launcher(group)));
}

void BenchCluster::LimitCpu(bool limited) {
  for (std::size_t node = 0; cpu_ != nullptr && node < local_->nodes().size(); ++node)
    OrThrow(cpu_->SetLimited(first_group_ + node, limited));
}

std::unique_ptr<HttpPool> BenchCluster::ConnectHttp(HttpPool::Options options) {
  // Each request in flight has a socket, and the usual soft limit is 1,024 files.
  if (rlimit files{}; getrlimit(RLIMIT_NOFILE, &files) == 0) {
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
  }
  if (!local_) options.keys = OrThrow(client::LoadKeys(OrThrow(context_.ConnectOptions())));
  const std::vector<std::string> addresses = HttpAddresses(Nodes());
  if (addresses.empty())
    throw BenchFailure({Errc::kUnavailable, "--protocol http: no node serves HTTP"});
  auto pool = std::make_unique<HttpPool>(addresses, options);
  const auto probe = std::make_shared<std::promise<Status>>();
  pool->transport()({kBenchPrefix, {}, 1},
                    [probe](const auto& page) { probe->set_value(StatusOf(page)); });
  OrThrow(probe->get_future().get());
  return pool;
}

void BenchCluster::Set(const json::object& settings) {
  Call("PATCH", "settings", settings);
  for (const auto& [name, value] : settings) {
    context_.err << "setting " << name << " is now "
                 << (value.is_string() ? value.get_string().c_str() : json::serialize(value))
                 << std::endl;
  }
}

admin::Move BenchCluster::Move(const admin::MoveRequest& request) {
  const std::string id = CellText(Call("POST", "moves", ToJson(request)).id);
  admin::Move move;
  Await("the end of move " + id, [&] {
    move = Call<admin::Move>("GET", "moves/" + id);
    return move.ended();
  });
  return move;
}

void BenchCluster::Await(const std::string& what, const std::function<bool()>& done,
                         double poll_s) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(15);
  std::string cause;
  for (; std::chrono::steady_clock::now() < deadline; SleepSeconds(poll_s)) {
    try {
      if (done()) return;
    } catch (const BenchFailure& failure) {
      cause = std::string("; last error: ") + failure.what();
    }
  }
  throw BenchFailure({Errc::kUnavailable, "timed out waiting for " + what + cause});
}

void BenchCluster::AwaitIdle(Planned allowed) {
  const auto healthy = [this] { return Healthy(Summary(), 1); };
  const auto plan_is_done = [&] {
    if (allowed == Planned::kAnything) return true;
    const admin::Plan plan = Plan();
    return plan.moves.empty() && (allowed == Planned::kNoMove || plan.transfers.empty());
  };
  // A plan is costly, and leaves out the moves that have just begun.
  Await("the cluster to become healthy and idle",
        [&] { return healthy() && plan_is_done() && healthy(); });
}

void BenchCluster::Stop() {
  db_.reset();
  LimitCpu(false);
  if (local_ && !local_->Stop())
    throw BenchFailure({Errc::kIo, "a node did not shut down cleanly"});
}

bool ServesRequests(const admin::Node& node) {
  return node.state == "up" || node.state == "draining";
}

std::vector<std::string> HttpAddresses(const admin::Nodes& listed) {
  std::vector<std::string> addresses;
  for (const admin::Node& node : listed.nodes) {
    if (ServesRequests(node) && !node.http.empty()) addresses.push_back(node.http);
  }
  return addresses;
}

void SleepSeconds(double seconds) {
  using Clock = std::chrono::steady_clock;
  const auto end =
      Clock::now() + std::chrono::ceil<Clock::duration>(std::chrono::duration<double>(seconds));
  while (!Interrupted() && Clock::now() < end)
    std::this_thread::sleep_until(std::min(end, Clock::now() + std::chrono::milliseconds(50)));
  if (Interrupted()) throw BenchFailure(GivenUp());
}

}  // namespace decree::cli

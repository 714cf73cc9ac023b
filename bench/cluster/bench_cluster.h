// The cluster that a benchmark measures: a running one, or local processes that it starts.
//
// A failed step ends a benchmark, so these calls throw BenchFailure, also after an interrupt.
#pragma once

#include <functional>
#include <stdexcept>

#include "bench/cluster/cpu_groups.h"
#include "bench/cluster/load/bench_client.h"
#include "bench/cluster/load/http_pool.h"
#include "bench/cluster/results/report.h"
#include "bench/demo/demo_cluster.h"
#include "client/cli/context.h"
#include "kv/json/admin_moves.h"

namespace decree::cli {

struct BenchFailure : std::runtime_error {
  explicit BenchFailure(const Error& cause) : runtime_error(cause.ToString()), error(cause) {}
  Error error;
};

template <class T>
T OrThrow(Result<T>&& result) {
  if (!result) throw BenchFailure(result.error());
  if constexpr (!std::is_void_v<T>) return *std::move(result);
}

// The options that all benchmarks have.
struct BenchArgs {
  std::uint32_t nodes = 3;    // of a local cluster
  std::uint32_t shards = 64;  // or kAutoShards
  std::uint64_t keys = 50'000;
  std::size_t value_bytes = 256;
  bool running = false;  // --endpoints names the cluster
  bool judge = false;    // a missed target is an error
  std::string decreed;   // empty: beside this program
  std::string json;      // files for the report; empty: none
  std::string html;
  std::string protocol = "native";
};

template <class Report>
struct BenchResult {
  Report report;
  std::vector<std::string> problems;
};

class BenchCluster {
 public:
  // Local nodes run in the groups of `cpu`, if any, from `first_group` on. The first ones have no
  // limit until LimitCpu.
  BenchCluster(Context& context, const BenchArgs& args, std::chrono::milliseconds timeout,
               const CpuGroups* cpu = nullptr, std::size_t first_group = 0);

  Client& db() { return *db_; }
  const ClientOptions& ConnectOptions() const { return options_; }  // those of db()
  DemoCluster* local() { return local_ ? &*local_ : nullptr; }
  RequestCounts* counts() { return counts_.get(); }
  report::Header Header(const std::string& benchmark) const;
  report::ClusterSize SaySize();  // and returns it
  void Say(const std::string& progress) const;
  void Warn(const std::string& text) const { context_.err << text << std::endl; }

  void AddNode();
  void LimitCpu(bool limited);
  // Connects to the nodes that serve requests, with the command's credentials, and tries one.
  std::unique_ptr<HttpPool> ConnectHttp(HttpPool::Options options);

  // `path` follows /v1/admin/.
  template <class Resource = admin::Accepted>
  Parsed<Resource> Call(const char* method, const std::string& path, const json::value& body = {}) {
    return OrThrow(bulk::CallAdmin<Resource>(*db_, method, path, body));
  }
  admin::Cluster Summary() { return Call<admin::Cluster>("GET", "cluster"); }
  admin::Nodes Nodes() { return Call<admin::Nodes>("GET", "nodes"); }
  admin::Shards Shards() { return Call<admin::Shards>("GET", "shards"); }
  Parsed<admin::Settings> Settings() { return Call<admin::Settings>("GET", "settings"); }
  admin::Plan Plan() { return Call<admin::Plan>("POST", "plan"); }
  // Announces the change, because it affects what is measured.
  void Set(const json::object& settings);
  // Runs a move to its end, and returns its record.
  admin::Move Move(const admin::MoveRequest& request);
  // Repeats `done` while it is false or fails.
  static void Await(const std::string& what, const std::function<bool()>& done,
                    double poll_s = 0.1);
  enum class Planned : std::uint8_t { kAnything, kNoMove, kNothing };
  // Until the cluster is healthy, and its plan holds no more than `allowed`.
  void AwaitIdle(Planned allowed = Planned::kAnything);
  void Stop();

 private:
  Context& context_;
  const CpuGroups* const cpu_;
  const std::size_t first_group_;
  std::optional<DemoCluster> local_;
  std::shared_ptr<RequestCounts> counts_ = std::make_shared<RequestCounts>();
  ClientOptions options_;
  std::optional<Client> db_;
  std::optional<double> sync_us_;  // of a local cluster only
  json::object daemon_;
};

// Whether a node takes requests, and the HTTP addresses of those that do.
bool ServesRequests(const admin::Node& node);
std::vector<std::string> HttpAddresses(const admin::Nodes& listed);

void SleepSeconds(double seconds);

}  // namespace decree::cli

// decree-bench-cache [ROW...]
//
// What the client cache gains and costs, on three local servers with default options. Ratios are
// medians of short runs that alternate, and the control compares the baseline with itself.
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <fstream>
#include <functional>
#include <iostream>
#include <map>
#include <print>
#include <ranges>
#include <thread>

#include "bench/cluster/bench_cluster.h"
#include "bench/cluster/kernel_counts.h"
#include "bench/cluster/load/blocking_load.h"
#include "bench/cluster/load/dataset.h"
#include "client/cli/bench_machine.h"
#include "decree/node.h"

namespace decree::cli {
namespace {

using Clock = std::chrono::steady_clock;
using Seconds = std::chrono::duration<double>;
using Measure = std::function<double()>;

constexpr std::uint64_t kHotKeys = 10'000;
constexpr std::uint64_t kCacheBytes = std::uint64_t{64} << 20;
constexpr std::chrono::seconds kPatience{120};

void Compare(const std::string& name, const Measure& measured, const Measure& baseline,
             int rounds = 9) {
  std::vector<double> values;
  std::vector<double> bases;
  std::vector<double> ratios;
  std::vector<double> controls;
  bases.push_back(baseline());
  for (int round = 0; round < rounds; ++round) {
    values.push_back(measured());
    const double before = bases.back();
    bases.push_back(baseline());
    ratios.push_back(2 * values.back() / (before + bases.back()));
    controls.push_back(bases.back() / before);
  }
  std::println("{}: {:.0f} to {:.0f}, ratio {:.2f}, control {:.2f}", name, Median(values),
               Median(bases), Median(ratios), Median(controls));
}

Client Connect(const std::vector<std::string>& endpoints, std::uint64_t cache_bytes) {
  ClientOptions options{endpoints};
  options.cache_bytes = cache_bytes;
  return OrThrow(Client::Connect(options));
}

// The short run before it lets the cache renew its leases.
Measure GetRate(const Client& db, const std::vector<std::string>& keys, std::size_t threads = 1) {
  return [&db, &keys, threads] {
    RunBlocking(db, {keys, threads, Seconds(0.2)});
    return RunBlocking(db, {keys, threads, Seconds(0.4)}).ops_per_s;
  };
}

double PutMicros(const Client& db, const std::string& key) {
  const Clock::time_point start = Clock::now();
  OrThrow(db.Put(key, std::string(256, 'v')));
  return Seconds(Clock::now() - start).count() * 1e6;
}

// Reads each client's keys every 100 ms, which keeps its leases. Returns once those reads are hits.
// Blocking gets would take so long to wake all clients that the first ones would be idle again.
std::jthread KeepReading(const std::vector<Client>& clients, const std::vector<std::string>& keys) {
  for (int pass = 0; pass < 3; ++pass) {
    for (const auto& [db, key] : std::views::cartesian_product(clients, keys)) {
      db.AsyncGet(key, [](const Result<Value>& /*read*/) {});
    }
    std::this_thread::sleep_for(200ms);
  }
  return std::jthread([&clients, &keys](const std::stop_token& stop) {
    for (; !stop.stop_requested(); std::this_thread::sleep_for(100ms)) {
      for (const auto& [db, key] : std::views::cartesian_product(clients, keys)) {
        OrThrow(db.Get(key));
      }
    }
  });
}

class CacheBench {
 public:
  CacheBench() {
    OrThrow(DemoCluster::Make("", "decree-bench", NodeOptions().shards, cluster_));
    AddServers(3);
    OrThrow(Dataset({kHotKeys, 256}).Fill(*plain_));
  }

  void Gets() {
    const auto sole = SoleVoter();
    const Client embedded = sole->client();
    const Client cached = Cached();
    OrThrow(WarmCache(cached, keys_));
    Compare("gets/s, cached to uncached", GetRate(cached, keys_), GetRate(*plain_, keys_));
    Compare("gets/s, cached to a sole voter", GetRate(cached, keys_), GetRate(embedded, keys_));
    Compare("gets/s, two threads to one", GetRate(cached, keys_, 2), GetRate(cached, keys_));
  }

  void Mixed() {
    const auto rate = [this](std::uint64_t cache_bytes) {
      return [this, cache_bytes] {
        std::vector<ChildProcess> children;
        children.reserve(4);
        const std::string log = cluster_->directory() + "/mixed";
        std::ofstream(log, std::ios::trunc).close();
        for (int i = 0; i < 4; ++i) children.push_back(StartChild("mixed", cache_bytes, log));
        for (ChildProcess& child : children) {
          while (child.Running()) std::this_thread::sleep_for(50ms);
        }
        std::ifstream rates(log);
        return std::ranges::fold_left(std::views::istream<double>(rates), 0.0, std::plus());
      };
    };
    Compare("95% gets from four processes, ops/s, cached to uncached", rate(kCacheBytes), rate(0),
            3);
  }

  void Member() {
    AddServers(2);
    NodeOptions options{.dirs = {cluster_->directory() + "/member"}};
    options.listen = "127.0.0.1:0";
    options.join = cluster_->Endpoints();
    options.client_cache_bytes = kCacheBytes;
    const auto member = OrThrow(Node::Open(options));
    AwaitRest(6);
    const auto sole = SoleVoter();
    const Client ours = member->client();
    const Client theirs = sole->client();
    OrThrow(WarmCache(ours, keys_));
    Compare("gets/s, one of six nodes to a sole voter", GetRate(ours, keys_),
            GetRate(theirs, keys_));
  }

  void Puts() {
    const std::span<const std::string> others = std::span(keys_).subspan(64);
    const Measure rate = [&] {
      std::this_thread::sleep_for(300ms);
      return RunBlocking(*plain_, {others, 16, Seconds(1), 1}).ops_per_s;
    };
    const std::vector<Client> crowd = CachedClients(100);
    for (const std::size_t held : {4, 64}) {
      const std::vector<std::string> keys = RecordKeys(held);
      for (const Client& db : crowd) OrThrow(WarmCache(db, keys));
      {
        const std::jthread readers = KeepReading(crowd, keys);
        const CacheStatistics before = crowd.front().CacheStats();
        ReportCpu(std::format("100 clients that read {} keys", held), 5s);
        const CacheStatistics after = crowd.front().CacheStats();
        std::println("  one of them had {} hits and {} misses", after.hits - before.hits,
                     after.misses - before.misses);
      }
      const Measure beside_crowd = [&] {
        const std::jthread readers = KeepReading(crowd, keys);
        return rate();
      };
      const Measure alone = [&] {
        std::this_thread::sleep_for(1500ms);  // until the clients have stopped renewing
        return rate();
      };
      Compare(std::format("puts/s beside 100 clients that cache {} other keys", held), beside_crowd,
              alone, 15);
    }
  }

  void Revocations() {
    const std::vector<Client> holders = CachedClients(10);
    std::size_t next = 0;
    const auto p50 = [&](bool cached) {
      return [&, cached] {
        const auto keys = std::span(keys_).subspan(next += 100, 100);
        for (int pass = 0; pass < 2; ++pass) {
          for (const Client& db : holders) OrThrow(WarmCache(db, keys));
        }
        const auto written = cached ? keys : std::span(keys_).last(100);
        const auto put = [&](const std::string& key) { return PutMicros(*plain_, key); };
        return Median(written | std::views::transform(put) | std::ranges::to<std::vector>());
      };
    };
    Compare("put p50 in us, of a key that ten clients cache to one that none does", p50(true),
            p50(false));
  }

  void Stalls() {
    for (const int signal : {SIGSTOP, SIGKILL}) {
      const ChildProcess holder = StartChild("hold", kCacheBytes, "/dev/null");
      std::this_thread::sleep_for(2s);
      kill(holder.pid(), signal);
      std::jthread own([&] {
        const double first = PutMicros(*plain_, keys_[0]);
        double later = 0;
        for (int i = 0; i < 200; ++i) later = std::max(later, PutMicros(*plain_, keys_[i % 100]));
        std::println("{} client: first put of its keys {:.0f} ms, slowest later one {:.0f} ms",
                     signal == SIGSTOP ? "frozen" : "killed", first / 1000, later / 1000);
      });
      double others = 0;
      for (int i = 100; i < 400; ++i) others = std::max(others, PutMicros(*plain_, keys_[i]));
      own.join();
      std::println("  slowest put of other keys meanwhile: {:.0f} ms", others / 1000);
    }
  }

  void Idle() {
    const auto report = [this](const char* name) {
      std::this_thread::sleep_for(20s);  // polls end, and shards fall asleep
      ReportCpu(name, 10s);
      for (const DemoNode& node : cluster_->nodes()) {
        std::println("  a server has {} MiB", ResidentBytesOf(node.process.pid()) >> 20);
      }
    };
    report("no client");
    const std::vector<Client> clients = CachedClients(1000, std::uint64_t{1} << 20);
    for (const Client& db : clients) OrThrow(WarmCache(db, std::span(keys_).first(64)));
    report("1,000 idle caching clients");
  }

 private:
  void ReportCpu(const std::string& name, std::chrono::milliseconds time) const {
    std::vector<pid_t> servers;
    for (const DemoNode& node : cluster_->nodes()) servers.push_back(node.process.pid());
    const double ours = CpuUsOf({getpid()});
    const double theirs = CpuUsOf(servers);
    std::this_thread::sleep_for(time);
    const auto ms = static_cast<double>(time.count());
    std::println("{}: CPU ms/s of the clients {:.1f}, of the servers {:.1f}", name,
                 (CpuUsOf({getpid()}) - ours) / ms, (CpuUsOf(servers) - theirs) / ms);
  }
  void AddServers(std::size_t count) {
    for (std::size_t i = 0; i < count; ++i) OrThrow(cluster_->AddNode());
    plain_ = Connect(cluster_->Endpoints(), 0);
    AwaitRest(cluster_->nodes().size());
  }
  void AwaitRest(std::size_t nodes) {
    for (int calm = 0; calm < 5; ++calm) {
      OrThrow(AwaitHealthy(*plain_, nodes, "the cluster", kPatience, std::cerr));
      std::this_thread::sleep_for(1s);
    }
  }
  std::unique_ptr<Node> SoleVoter() {
    auto node = OrThrow(Node::Open({.dirs = {cluster_->directory() + "/sole"}}));
    OrThrow(Dataset({kHotKeys, 256}).Fill(node->client()));
    OrThrow(WarmCache(node->client(), keys_));
    return node;
  }
  Client Cached() const { return Connect(cluster_->Endpoints(), kCacheBytes); }
  std::vector<Client> CachedClients(std::size_t count, std::uint64_t bytes = kCacheBytes) const {
    std::vector<Client> clients;
    while (clients.size() < count) clients.push_back(Connect(cluster_->Endpoints(), bytes));
    return clients;
  }
  ChildProcess StartChild(const std::string& role, std::uint64_t bytes, const std::string& log) {
    return OrThrow(ChildProcess::Start(
        {"/proc/self/exe", "--child", role, std::to_string(bytes), cluster_->Endpoints()[0]}, log));
  }

  const std::vector<std::string> keys_ = RecordKeys(kHotKeys);
  std::optional<DemoCluster> cluster_;
  std::optional<Client> plain_;
};

void RunChild(const std::string& role, std::uint64_t cache_bytes, const std::string& endpoint) {
  const Client db = Connect({endpoint}, cache_bytes);
  const std::vector<std::string> keys = RecordKeys(role == "hold" ? 100 : kHotKeys);
  if (role == "hold") return void(RunBlocking(db, {keys, 1, kPatience}));
  RunBlocking(db, {keys, 1, Seconds(cache_bytes != 0 ? 10 : 1), 0.05});
  std::println("{}", RunBlocking(db, {keys, 1, Seconds(4), 0.05}).ops_per_s);
}

// "member" is last, because it adds servers.
void RunRows(const std::vector<std::string>& wanted) {
  const std::vector<std::pair<std::string, void (CacheBench::*)()>> rows = {
      {"gets", &CacheBench::Gets},     {"mixed", &CacheBench::Mixed},
      {"puts", &CacheBench::Puts},     {"revocations", &CacheBench::Revocations},
      {"stalls", &CacheBench::Stalls}, {"idle", &CacheBench::Idle},
      {"member", &CacheBench::Member}};
  for (const std::string& name : wanted) {
    if (std::ranges::contains(rows | std::views::keys, name)) continue;
    throw std::invalid_argument(std::format("the rows are {::s}", rows | std::views::keys));
  }
  CacheBench bench;
  for (const auto& [name, row] : rows) {
    if (wanted.empty() || std::ranges::contains(wanted, name)) (bench.*row)();
  }
}

}  // namespace
}  // namespace decree::cli

int main(int argc, char** argv) {
  try {
    std::setvbuf(stdout, nullptr, _IOLBF, 0);
    const std::vector<std::string> words(argv + 1, argv + argc);
    if (!words.empty() && words[0] == "--child") {
      decree::cli::RunChild(words.at(1), std::stoull(words.at(2)), words.at(3));
    } else {
      decree::cli::RunRows(words);
    }
    return 0;
  } catch (const std::exception& error) {
    std::cerr << "usage: decree-bench-cache [ROW...]: " << error.what() << '\n';
    return 2;
  }
}

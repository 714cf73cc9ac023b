#include "bench/demo/demo_cluster.h"

#include <algorithm>
#include <fstream>
#include <thread>

#include "client/cli/commands/stall_reporter.h"
#include "client/cli/interrupt.h"
#include "decree/node.h"

namespace decree::cli {
namespace {

struct PortsFile {
  std::uint32_t node = 0;
  std::uint16_t rpc = 0;
  std::uint16_t http = 0;
};
BOOST_DESCRIBE_STRUCT(PortsFile, (), (node, rpc, http))

constexpr std::chrono::seconds kStartPatience{60};
constexpr std::chrono::seconds kStopPatience{15};
constexpr std::chrono::milliseconds kPoll{25};

// A node's log has no limit, and its ports file is shorter than this.
std::string ReadEnd(const std::string& path) {
  constexpr std::streamoff kEndBytes = 2000;
  std::ifstream file(path, std::ios::binary | std::ios::ate);
  file.seekg(std::max<std::streamoff>(0, std::streamoff(file.tellg()) - kEndBytes));
  std::string end(kEndBytes, '\0');
  end.resize(static_cast<std::size_t>(file.read(end.data(), kEndBytes).gcount()));
  return end;
}

std::string PortsPath(const DemoNode& node) { return node.data + ".ports"; }
std::string LogPath(const DemoNode& node) { return node.data + ".log"; }

}  // namespace

Status DemoCluster::Make(const std::string& decreed, const std::string& name, std::uint32_t shards,
                         std::optional<DemoCluster>& into) {
  const std::string program = decreed.empty() ? ProgramBeside("decreed") : decreed;
  if (program.empty()) {
    return Error(Errc::kNotFound,
                 "cannot find `decreed` in this program's directory; pass its path with --decreed");
  }
  auto directory = TempDir::Make(name);
  if (!directory) return directory.error();
  into.emplace(program, std::move(*directory), shards);
  return {};
}

Result<Client> DemoCluster::Connect(std::chrono::milliseconds timeout) const {
  ClientOptions options;
  options.endpoints = Endpoints();
  options.timeout = timeout;
  return Client::Connect(options);
}

Status DemoCluster::AddNode(const std::vector<std::string>& launcher) {
  const std::string name = "node-" + std::to_string(nodes_.size() + 1);
  std::vector<std::string> command{decreed_,
                                   "--data",
                                   directory_.path() + "/" + name,
                                   "--listen",
                                   "127.0.0.1:0",
                                   "--http",
                                   "127.0.0.1:0",
                                   "--name",
                                   name,
                                   "--shards",
                                   shards_ == kAutoShards ? "auto" : std::to_string(shards_)};
  command.insert(command.begin(), launcher.begin(), launcher.end());
  std::string join;
  for (const std::string& endpoint : Endpoints()) join += (join.empty() ? "" : ",") + endpoint;
  if (!join.empty()) command.insert(command.end(), {"--join", join});
  command.insert(command.end(), {"--ports-file", directory_.path() + "/" + name + ".ports"});
  auto process = ChildProcess::Start(command, directory_.path() + "/" + name + ".log");
  if (!process) return process.error();
  nodes_.push_back({std::move(*process), command, directory_.path() + "/" + name, 0, 0, 0});
  return Await(nodes_.back());
}

Status DemoCluster::Restart(std::size_t index) {
  DemoNode& node = nodes_[index];
  node.process.Kill();
  std::error_code ignored;
  std::filesystem::remove(PortsPath(node), ignored);
  auto process = ChildProcess::Start(node.command, LogPath(node));
  if (!process) return process.error();
  node.process = std::move(*process);
  return Await(node);
}

// The file appears once the node listens and is registered.
Status DemoCluster::Await(DemoNode& node) const {
  const auto deadline = std::chrono::steady_clock::now() + kStartPatience;
  while (std::chrono::steady_clock::now() < deadline) {
    if (Interrupted()) return GivenUp();
    if (const auto ports = ParseJson<PortsFile>(ReadEnd(PortsPath(node)));
        ports && ports->rpc > 0) {
      node.id = ports->node;
      node.rpc = ports->rpc;
      node.http = ports->http;
      return {};
    }
    if (!node.process.Running()) {
      return Error(Errc::kIo, node.data + ": the node exited during startup; its log ends with:\n" +
                                  LastWords(node));
    }
    std::this_thread::sleep_for(kPoll);
  }
  return Error(Errc::kUnavailable,
               node.data + ": timed out waiting for the node to start; its log ends with:\n" +
                   LastWords(node));
}

std::string DemoCluster::LastWords(const DemoNode& node) const { return ReadEnd(LogPath(node)); }

std::vector<std::string> DemoCluster::Endpoints(std::uint16_t DemoNode::* port) const {
  std::vector<std::string> endpoints;
  for (const DemoNode& node : nodes_) {
    if (node.rpc != 0) endpoints.push_back("127.0.0.1:" + std::to_string(node.*port));
  }
  return endpoints;
}

bool DemoCluster::Stop() {
  bool good = true;
  for (DemoNode& node : nodes_) {
    good &= node.process.Running();
    node.process.AskToStop();
  }
  for (DemoNode& node : nodes_) good &= node.process.Stop(kStopPatience) == 0;
  nodes_.clear();
  return good;
}

bool Healthy(const admin::Cluster& cluster, std::size_t nodes) {
  return cluster.nodes_up >= nodes && cluster.shards_under_replicated == 0 &&
         cluster.shards_leaderless == 0 && cluster.moves_active == 0;
}

Status AwaitHealthy(Client& db, std::size_t nodes, const std::string& what,
                    std::chrono::seconds timeout, std::ostream& out) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  StallReporter stalls(db);
  std::string last = "no response";
  while (std::chrono::steady_clock::now() < deadline) {
    if (Interrupted()) return GivenUp();
    const auto cluster = bulk::CallAdmin<admin::Cluster>(db, "GET", "cluster");
    if (cluster && Healthy(*cluster, nodes)) return {};
    last = cluster ? json::serialize(cluster->json) : cluster.error().detail();
    out << stalls.Observe(cluster ? cluster->shards_healthy : 0) << std::flush;
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  return Error(Errc::kUnavailable, "timed out waiting for " + what + "; last response: " + last);
}

}  // namespace decree::cli

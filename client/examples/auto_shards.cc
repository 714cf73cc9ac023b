// A store that starts as one shard in one node, and grows into a cluster while it is written to:
// auto_shards DIRECTORY
#include <decree/node.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <iostream>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace {

using namespace std::chrono_literals;

using Nodes = std::vector<std::unique_ptr<decree::Node>>;

bool AddNode(const std::string& directory, Nodes& nodes) {
  decree::NodeOptions options;
  options.dirs = {directory + "/node" + std::to_string(nodes.size() + 1)};
  options.listen = "127.0.0.1:0";  // the kernel chooses the port
  options.replicas = 1;            // so that the balancer spreads the shards over the nodes
  if (!nodes.empty()) options.join = {"127.0.0.1:" + std::to_string(nodes[0]->rpc_port())};
  auto node = decree::Node::Open(options);
  if (!node) {
    std::cerr << node.error().ToString() << '\n';
    return false;
  }
  nodes.push_back(std::move(*node));
  return true;
}

bool WaitUntil(const std::function<bool()>& condition) {
  const auto deadline = std::chrono::steady_clock::now() + 120s;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    std::this_thread::sleep_for(100ms);
  }
  return true;
}

// Decree splits by itself when nodes join, unless the store is as small and idle as this one.
bool Grow(const std::string& directory, Nodes& nodes) {
  while (nodes.size() < 3) {
    if (!AddNode(directory, nodes)) return false;
  }
  decree::Node& first = *nodes[0];
  // Shard 0 splits off shard 1, and later shard 2. Shard 1 splits off shard 3. A shard refuses
  // while it moves, or removes the keys of its last split.
  for (const std::uint32_t shard : {0U, 0U, 1U}) {
    if (!WaitUntil([&] { return first.SplitShard(shard).has_value(); })) return false;
  }
  return WaitUntil([&] {
    const auto status = first.GetStatus();
    return status && status->shards.size() >= 4 &&
           std::ranges::count(status->nodes, 0U, &decree::NodeInfo::replicas) == 0;
  });
}

}  // namespace

int main(int argc, char** argv) {
  const std::string directory = argc > 1 ? argv[1] : "auto_shards.data";
  Nodes nodes;
  if (!AddNode(directory, nodes)) return 1;
  decree::Client db = nodes[0]->client();

  std::atomic<bool> stop{false};
  int written = 0;
  int failed = 0;
  std::thread writer([&] {
    for (; !stop; std::this_thread::sleep_for(1ms)) {
      ++(db.Put("key" + std::to_string(written), "value") ? written : failed);
    }
  });
  const bool grown = Grow(directory, nodes);
  stop = true;
  writer.join();
  if (!grown) {
    std::cerr << "the store did not grow to four shards on three nodes\n";
    return 1;
  }
  std::cout << "one shard on one node became four on three nodes during " << written << " writes, "
            << failed << " failed\n";
  for (int i = 0; i < written; ++i) {
    if (!db.Get("key" + std::to_string(i))) return 1;
  }
  for (auto& node : nodes) node->Stop(5s);
  return failed == 0 ? 0 : 1;
}

// A node as its workers see it: the shared state, the seams, and each other.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "kv/api/shard_map.h"
#include "server/node/common/published_store.h"
#include "server/node/context/node_resources.h"
#include "server/node/worker/worker.h"

namespace decree::node {

struct NodeShared : NodeResources {
  std::vector<std::unique_ptr<Worker>> workers;

  // Written by the control plane, read by all.
  PublishedStore store_status;
  std::atomic<bool> serving{false};
  std::atomic<bool> stopping{false};
  std::atomic<bool> leads_placement{false};
  std::atomic<bool> awaits_restore{true};  // until a shard map says otherwise
  std::atomic<bool> leaving{false};        // it refuses clients, and will stop after a backup

  Worker& WorkerOf(ShardId shard) { return *workers[WorkerIndexOf(shard, workers.size())]; }
  // Any thread.
  void WakeSleepersOf(NodeId leader) const {
    for (const auto& worker : workers) {
      worker->executor().Post(
          [worker = worker.get(), leader] { worker->messages().WakeSleepersOf(leader); });
    }
  }
  void Log(LogLevel level, std::string_view line) const {
    if (config.log) config.log(level, line);
  }
};

}  // namespace decree::node

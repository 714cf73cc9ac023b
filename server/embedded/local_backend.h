// A Client's calls inside an embedded node: posted to the worker that holds the shard, answered by
// the Router there. No network and no copy of the retry policy. A blocking read runs on the
// calling thread where it can (DirectReader).
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "decree/client_backend.h"
#include "kv/api/rpc.h"
#include "kv/api/shard_ranges.h"
#include "kv/base/executor.h"
#include "kv/base/host_process.h"
#include "kv/base/newest_value.h"
#include "server/node/read/direct_reader.h"

namespace decree {

class Router;

// What a backend may use of a node, for as long as the node lets it. Clients may outlive their
// node.
class NodeGate {
 public:
  struct Access {
    std::vector<Executor*> workers;
    // From that worker only.
    std::function<Router&(std::size_t worker)> router;
    // From any thread; the answer runs on a worker.
    std::function<void(AdminRequest, Duration timeout, std::function<void(AdminResponse)>)> admin;
    // NodeCore::Call. From any thread.
    std::function<void(NodeId, RpcRequest, RpcReply)> call;
    // Server::PostAwaited. From any thread; may be null.
    std::function<void(std::size_t worker, Task, const std::function<bool()>&)> post_awaited;
    std::shared_ptr<const node::DirectReader> reader;
    const std::atomic<bool>* awaits_restore = nullptr;  // null: never
  };

  // Nobody comes in before Open.
  void Open(Access access);
  // The node is stopping: new calls are refused, those under way go on.
  void RefuseCalls() { refusing_ = true; }
  bool refusing() const { return refusing_; }
  void ReleaseCache();  // before the node stops
  // Runs `use` with the node certainly there; false: the node has gone.
  bool Enter(const std::function<void(const Access&)>& use);
  // Returns when nobody is inside and nobody can come in any more.
  void Shut();
  // The node has given up: nobody comes in any more, and what is under way may never be answered.
  void Fail();
  bool failed() const { return failed_; }
  bool inherited() const { return fork_.forked(); }

  std::shared_ptr<CacheTable> cache;  // of all its clients; may be null, and is set before Open
  // How many shards the cluster has, once somebody has seen the map; picks the worker.
  std::atomic<std::uint32_t> shards{0};
  std::atomic<std::size_t> open_calls{0};  // of all its clients, whose handlers have yet to run
  NewestValue<ShardRanges> ranges{&ShardRanges::boundaries};

 private:
  Access access_;
  const ForkDetector fork_;
  std::atomic<bool> open_{false};
  std::atomic<bool> failed_{false};
  std::atomic<bool> refusing_{false};
  std::atomic<int> inside_{0};
};

// While the store awaits a restore, only a `restorer` can read and write.
std::shared_ptr<ClientBackend> MakeLocalBackend(std::shared_ptr<NodeGate> gate,
                                                bool restorer = false);

}  // namespace decree

// A machine of clients, without a node on it. It reaches the cluster as the client library does.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "kv/routing/cache/cache_table.h"
#include "kv/routing/router.h"
#include "tests/sim/env/cluster.h"

namespace decree::sim {

// Calls nodes by address: those of the shard map once there is one, before that the nodes it was
// told.
class SimCourier : public Courier {
 public:
  SimCourier(Cluster& cluster, SimExecutor& executor, SimTransport& transport)
      : cluster_(cluster), executor_(executor), transport_(transport) {}

  void Watch(const Router& caller) { caller_ = &caller; }

  void Call(NodeId node, RpcRequest request, RpcReply reply) override {
    std::string address;
    if (!node) {
      address = AddressOf(1 + static_cast<MachineId>(executor_.RandomWord() % cluster_.size()));
    } else if (const auto map = caller_->map()) {
      if (const NodeAddress* found = map->Address(node)) address = found->rpc;
    }
    transport_.CallAddress(executor_, address, std::move(request), std::move(reply));
  }

 private:
  Cluster& cluster_;
  SimExecutor& executor_;
  SimTransport& transport_;
  const Router* caller_ = nullptr;
};

class Outside {
 public:
  // With a cache, its clock by default drifts as far as those of the cluster may.
  Outside(Cluster& cluster, MachineId machine, std::uint64_t cache_bytes,
          std::optional<Clock> clock = {});
  ~Outside() { life_->alive = false; }
  Outside(const Outside&) = delete;
  Outside& operator=(const Outside&) = delete;

  const std::shared_ptr<Life>& life() const { return life_; }
  // A get is answered from the cache if possible, and may fill it otherwise.
  void Start(Operation operation, OperationCallback done);
  // As a thread of the program, which goes on while the library's thread is paused.
  std::optional<ReadResult> FindCached(const std::string& key);
  void ReleaseCache();

 private:
  const Clock clock_;
  const std::shared_ptr<Life> life_;
  const std::shared_ptr<CacheTable> cache_;
  SimExecutor executor_;
  SimTransport transport_;
  SimCourier courier_;
  std::unique_ptr<Router> caller_;
};

}  // namespace decree::sim

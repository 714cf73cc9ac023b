// Clients that each can use only one node, as over HTTP, and send at a fixed rate whatever the
// latency. They read often enough for followers to hold leases. Must outlive the world's events.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "kv/base/scope.h"
#include "tests/sim/env/cluster.h"

namespace decree::sim {

struct ServiceLevel {
  std::vector<Nanos> puts;  // latencies
  std::vector<Nanos> gets;
  std::vector<std::string> failures;
};

class SteadyLoad {
 public:
  SteadyLoad(Cluster& cluster, Nanos between_puts)
      : cluster_(cluster), between_puts_(between_puts) {}

  // Writes random values to all keys, which must be done before Start.
  void Fill(std::size_t keys_per_shard, std::size_t value_bytes);
  void Start();
  void Stop() { running_.Cancel(); }
  // Runs the world, and returns what the requests that began meanwhile at these nodes have met.
  ServiceLevel Measure(const std::vector<MachineId>& nodes, Nanos duration);
  const std::vector<std::string>& keys() const { return keys_; }

 private:
  void KeepSending(MachineId at, OperationKind kind, Nanos interval);
  void Send(MachineId at, OperationKind kind);

  Cluster& cluster_;
  const Nanos between_puts_;  // of each client
  std::vector<std::string> keys_;
  Scope running_;
  std::vector<MachineId> measured_;
  std::shared_ptr<ServiceLevel> level_;  // each of its open requests holds it too
};

}  // namespace decree::sim

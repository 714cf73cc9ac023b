// A worker as its services see it. They span replicas, so they get more than a host does: routing,
// the state of the whole node, and the other workers.
#pragma once

#include <cstddef>

#include "kv/routing/courier.h"
#include "kv/routing/router.h"
#include "server/node/context/host_env.h"

namespace decree::node {

class WorkerEnv : public HostEnv {
 public:
  using HostEnv::HostEnv;

  // ---- on this worker ----
  virtual Router& router() = 0;
  virtual Courier& courier() = 0;   // reaches a node also around a cut link
  virtual bool closed() const = 0;  // for good: nothing is opened or sent any more

  // ---- on any thread ----
  virtual std::size_t workers() const = 0;
  virtual WorkerEnv& worker(std::size_t index) const = 0;
  std::size_t IndexOfWorker(ShardId shard) const { return WorkerIndexOf(shard, workers()); }
  WorkerEnv& WorkerOf(ShardId shard) const { return worker(IndexOfWorker(shard)); }
};

}  // namespace decree::node

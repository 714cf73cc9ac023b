// Counts a worker's client requests and samples their latency. Background work is paced by both.
// All methods must be called on that worker.
#pragma once

#include "kv/api/rpc.h"
#include "server/node/context/worker_env.h"

namespace decree::node {

class RequestMetrics {
 public:
  explicit RequestMetrics(WorkerEnv& worker) : worker_(worker) {}

  // Returns whether the request's latency should be recorded.
  bool CountRequest(Method method, Instant arrived);
  // Wraps `reply` so that it records the latency of a read.
  void TimeRead(Instant arrived, RpcReply& reply);

 private:
  void SampleDelay(Instant now);

  WorkerEnv& worker_;
  bool sampling_delay_ = false;
};

}  // namespace decree::node

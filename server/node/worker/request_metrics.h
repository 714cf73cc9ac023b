// Counts a worker's client requests and samples their latency. Background work is paced by both.
// All methods must be called on that worker.
#pragma once

#include "kv/api/rpc.h"

namespace decree::node {

struct NodeShared;
class Worker;

class RequestMetrics {
 public:
  RequestMetrics(NodeShared& node, Worker& worker) : node_(node), worker_(worker) {}

  // Returns whether the request's latency should be recorded.
  bool CountRequest(Method method, Instant arrived);
  // Wraps `reply` so that it records the latency of a read.
  void TimeRead(Instant arrived, RpcReply& reply);

 private:
  void SampleDelay(Instant now);

  NodeShared& node_;
  Worker& worker_;
  bool sampling_delay_ = false;
};

}  // namespace decree::node

// The page /metrics of a node: what its workers have counted, what the node knows of itself, and
// what the kernel says of the process.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "server/net/door.h"
#include "server/net/http/http_metrics.h"
#include "server/net/runtime.h"

namespace decree::net {

class MetricsPage {
 public:
  MetricsPage(Runtime& runtime, NodeDoor& door)
      : runtime_(runtime),
        door_(door),
        opened_(runtime.executor(0).Now()),
        counted_(runtime.size()) {}

  // What the doors count; on that worker only.
  HttpMetrics& at(std::size_t worker) { return counted_[worker]; }
  // Any thread; the answer comes on that worker.
  void Tell(std::size_t worker, std::function<void(std::string)> done);

 private:
  struct Round;

  Runtime& runtime_;
  NodeDoor& door_;
  const Instant opened_;
  std::vector<HttpMetrics> counted_;
};

}  // namespace decree::net

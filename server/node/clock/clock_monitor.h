// Samples the wall clocks of the other nodes, and derives the ClusterClock and each node's skew.
// Runs on the control executor.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "kv/api/rpc.h"
#include "kv/base/executor.h"
#include "kv/base/log_sink.h"
#include "server/node/clock/cluster_clock.h"

namespace decree::node {

struct ClockReport {
  ClockReading cluster;
  // How far each sampled clock, this node's included, is ahead of the middle of `cluster`.
  std::map<NodeId, std::int64_t> skew_ms;
};

class ClockMonitor {
 public:
  struct Hooks {
    std::function<void(NodeId, RpcRequest, RpcReply)> call;
    // `moved`: the cluster's time stepped or became known, so idle shards have to look at it.
    std::function<void(const ClusterClock&, bool moved)> publish;
    LogSink log;
  };

  ClockMonitor(Executor& executor, Hooks hooks) : executor_(executor), hooks_(std::move(hooks)) {}

  // The first call starts the sampling. `members` may contain `self`.
  void SetMembers(NodeId self, const std::vector<NodeId>& members);
  void Announce() { hooks_.publish(clock_, true); }
  void Stop() { stopped_ = true; }
  RpcResponse Answer(NodeId from);  // to Method::kReadClock
  ClockReport Report() const;

 private:
  struct Peer {
    std::optional<std::int64_t> base;  // ClockBase
    Instant sampled;
    bool asking = false;
  };

  void Tick();
  void Ask(NodeId node);
  void OnAnswer(NodeId node, Instant sent, const RpcResponse& response);
  void Publish();
  void LogChanges(std::int64_t own_base, const ClockReading& reading);

  Executor& executor_;
  Hooks hooks_;
  NodeId self_;
  std::map<NodeId, Peer> peers_;
  ClusterClock clock_;
  ClockReading announced_;  // as ClockBase values, when `moved` was last set
  std::optional<std::int64_t> own_base_;
  bool skewed_ = false;
  bool stopped_ = false;
};

}  // namespace decree::node

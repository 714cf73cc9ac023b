// --bootstrap-expect N: N nodes with empty disks form one cluster. All ask the addresses they were
// told, again and again; once N different nodes, this one among them, answered in one round, the
// lowest of them by (advertised address, token) founds the cluster, and the others join it. A node
// is known by its token, the incarnation of its first disk: an address may be spelled in many ways.
// From three nodes on, all those present are founders: the shards start with
// their voters on them (rebalance/placement/founding.h). Worker 0 only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/node/common/node_rpc.h"
#include "server/node/control/state/catalogs.h"
#include "server/node/control/state/control_context.h"

namespace decree::node {

// What this node says of itself to those that gather.
RpcResponse AnswerGatherer(const ControlContext& node, const Catalogs& catalogs,
                           const RpcRequest& request);
// The highest format level at which this node would found a cluster.
FormatLevel FoundingLevel(const NodeConfig& config);

class Gathering : public std::enable_shared_from_this<Gathering> {
 public:
  struct Outcome {
    std::optional<std::size_t> member;  // the join address that has a cluster; none: found one
    FormatLevel format_level = kOldestLevel;  // the highest that all those present accept
    std::vector<rebalance::NodeRecord> other_founders = {};
  };
  using Done = std::function<void(Result<Outcome>)>;

  // Fails with kUnavailable after the first round that ends past the deadline.
  Gathering(ControlContext& node, Instant deadline, Done done)
      : node_(&node), deadline_(deadline), done_(std::move(done)) {}
  void Run();

 private:
  void OnAnswer(std::size_t asked, const RpcResponse& response);
  void OnRound();
  void Found();
  std::string Progress() const;
  Error TimedOut() const;
  void LogProgress();

  ControlContext* node_;
  Instant deadline_;
  Done done_;
  std::vector<GatherResponse> present_;  // in this round, each once; this node is the first
  FormatLevel level_ = kOldestLevel;     // the lowest of theirs
  std::size_t missing_ = 0;
  std::size_t logged_ = 0;
  std::set<std::string> silent_;  // the addresses that did not answer in this round
  std::optional<std::size_t> member_;
};

}  // namespace decree::node

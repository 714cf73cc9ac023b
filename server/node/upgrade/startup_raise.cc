#include "server/node/upgrade/startup_raise.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"

namespace decree::node {
namespace {

constexpr std::uint64_t kReleaseProbeTimeoutMs = 1000;

// Every release answers it, also before the caller has an identity.
RpcRequest ReleaseProbe() { return {Method::kGetMap, kPlacementShard, kReleaseProbeTimeoutMs, {}}; }

Error OldPeerRuns(const NodeAddress& peer, FormatLevel level) {
  return {Errc::kImpossible,
          "this node's data has format level " + std::to_string(level) + ", and node " +
              ToString(peer.node) + " at " + peer.rpc +
              " still runs an earlier release. Stop all nodes, and then start all with this "
              "release. To upgrade node by node instead, first bring all nodes to 0.7.0 and run "
              "`decree upgrade finalize`. The data was not upgraded"};
}

}  // namespace

NodeLevels RaisedLevels(NodeLevels stored, FormatLevel newest) {
  DECREE_CHECK(newest >= kOldestLevel);
  if (stored.cluster >= kOldestLevel) return stored;
  // Either this node has missed the end of a finalization, and its peers may still run the release
  // of that level, or an earlier start was interrupted after it had raised a directory.
  if (stored.directories >= kOldestLevel) return {stored.directories, kOldestLevel};
  return {DECREE_BUG(RAISE_KEEPS_OLD_PEERS) ? kOldestLevel : newest, kOldestLevel};
}

void CheckNoOldPeerRuns(ControlContext& node, const ShardMap& map, NodeId self, NodeLevels stored,
                        std::function<void(Status)> done) {
  struct Round {
    std::size_t missing = 1;  // including the end of the loop below
    Status status;
  };
  const auto round = std::make_shared<Round>();
  const auto finish_one = [round, done = std::move(done)] {
    DECREE_CHECK(round->missing > 0);
    if (--round->missing == 0) done(round->status);
  };
  for (const NodeAddress& peer : map.nodes) {
    if (peer.node == self || peer.rpc.empty()) continue;
    ++round->missing;
    // The handshake tells, even if it then fails for lack of a common protocol.
    const auto answered = [&node, round, finish_one, peer, stored,
                           cluster = map.cluster](const RpcResponse& response) {
      const std::optional<Hello> hello = node.transport->LastHelloFrom(peer.rpc);
      const bool is_old =
          hello && hello->cluster == cluster && hello->newest < node.config.newest_format_level;
      // Raised directories do not prove that the finalization which raised them has succeeded.
      const bool may_stay = stored.directories >= kOldestLevel && response.code == Errc::kOk &&
                            response.info->format_level >= kOldestLevel;
      if (is_old && !may_stay) round->status = OldPeerRuns(peer, stored.cluster);
      finish_one();
    };
    node.transport->CallAddress(node.control_executor(), peer.rpc, ReleaseProbe(), answered);
  }
  finish_one();
}

void CheckLevelOfCluster(ControlContext& node, const std::string& address,
                         std::function<void(Status)> done) {
  const auto answered = [&node, address, done = std::move(done)](const RpcResponse& response) {
    const std::optional<Hello> hello = node.transport->LastHelloFrom(address);
    if (hello && hello->newest < kOldestProtocol) {
      return done(ClusterTooOld(address, static_cast<FormatLevel>(hello->newest)));
    }
    const FormatLevel level = response.info->format_level;
    const bool too_old = response.code == Errc::kOk && level != 0 && level < kOldestLevel;
    done(too_old ? Status(ClusterTooOld(address, level)) : Status());
  };
  node.transport->CallAddress(node.control_executor(), address, ReleaseProbe(), answered);
}

Error ClusterTooOld(const std::string& address, FormatLevel level) {
  return {Errc::kImpossible,
          "cannot join through " + address + ": its cluster has at most format level " +
              std::to_string(level) +
              ". Upgrade that cluster first: stop all of its nodes, and then start all with this "
              "release. If they all run 0.7.0, `decree upgrade finalize` is enough"};
}

}  // namespace decree::node

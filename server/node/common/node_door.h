// The node as its listeners and peer links see it: NodeCore in a server, a fake in tests.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "consensus/messages.h"
#include "kv/api/restore.h"
#include "kv/api/rpc.h"
#include "kv/routing/operation.h"
#include "server/node/common/node_figures.h"

namespace decree::node {

enum class ReadinessScope : std::uint8_t {
  kAllVoters,  // /readyz?strict=true
  kThisNode,   // /readyz?caught_up=true
  kServing,    // /readyz?serving=true
  kNewNode     // Node::WaitReady; on a node that has joined, also a part of kThisNode
};

class NodeDoor {
 public:
  virtual ~NodeDoor() = default;

  // Any thread; as in NodeCore.
  virtual void OnEnvelopes(std::vector<consensus::Envelope> envelopes) = 0;
  virtual void OnRequest(NodeId from, RpcRequest request, RpcReply reply) = 0;
  virtual void OnLinkDown(NodeId) {}
  // An authenticated node of another cluster expects a member at this address.
  virtual void OnClaimed(ClusterId /*by*/) {}
  virtual void Admin(AdminRequest request, Duration timeout,
                     std::function<void(AdminResponse)> done) = 0;
  virtual void Figures(std::function<void(const NodeFigures&)> done) = 0;
  virtual NodeId id() const = 0;
  virtual ClusterId cluster() const = 0;
  virtual StoreStatus store() const { return {}; }  // pending until the node has a map
  virtual bool ready() const = 0;
  // Unless it is empty, the listeners refuse the data requests of clients.
  virtual std::string_view WhyRefusesClients() const { return {}; }
  virtual void CheckStrictReadiness(ReadinessScope /*scope*/,
                                    const std::function<void(const Status&)>& done) {
    done(Error(Errc::kUnavailable, "this node does not support strict readiness"));
  }
  // When this node's certificate ends, in seconds since 1970; 0: it has none.
  virtual std::int64_t CertificateEnds() const { return 0; }

  // On that worker only; the answer comes on it, never inside the call. The number is for Cancel.
  virtual std::uint64_t Operate(std::size_t worker, Operation&& operation,
                                OperationCallback done) = 0;
  // Answers a linearizable get at once, if that worker holds the lease and the row is in memory and
  // not locked. On that worker only.
  virtual std::optional<OperationResult> TryRead(std::size_t /*worker*/, const Operation&) {
    return std::nullopt;
  }
  // Cancels the operation. On that worker only.
  virtual void Cancel(std::size_t worker, std::uint64_t operation) = 0;
};

}  // namespace decree::node

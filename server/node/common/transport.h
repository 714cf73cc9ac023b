// How a node reaches other nodes: the network seam. The real one is server/net (Asio), the
// simulator has its own. Best effort: messages may be lost, delayed, duplicated or reordered; calls
// are carried out at most once, and answered once.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "consensus/messages.h"
#include "kv/api/hello.h"
#include "kv/api/rpc.h"
#include "kv/base/executor.h"
#include "kv/base/format_level.h"
#include "server/node/common/node_figures.h"

namespace decree::node {

// Consensus traffic and calls share a connection; snapshot chunks have one of their own, so that a
// move never delays a heartbeat.
enum class Channel : std::uint8_t { kControl, kBulk };

class Transport {
 public:
  virtual ~Transport() = default;

  // Fire and forget, to other nodes: to.node of each envelope. One write a peer. Any thread.
  virtual void Send(std::vector<consensus::Envelope> envelopes) = 0;
  // Calls a node. The reply runs on `on`, exactly once, never inside this call; without an answer
  // in request.timeout_ms its code is kUnavailable (never sent) or kOutcomeUnknown. Any thread.
  virtual void Call(Executor& on, NodeId to, Channel channel, RpcRequest request,
                    RpcReply reply) = 0;
  // The same to an address: before a node knows who lives there (join).
  virtual void CallAddress(Executor& on, const std::string& rpc_address, RpcRequest request,
                           RpcReply reply) = 0;
  // What the process at the address said when a CallAddress last reached it, even if the connection
  // then failed. Any thread.
  virtual std::optional<Hello> LastHelloFrom(const std::string& /*rpc_address*/) { return {}; }
  // Tells a process of another cluster at the address that `node` lived there (founder_guard.h).
  // Links to members do so by themselves. Any thread.
  virtual void ClaimAddress(NodeId /*node*/, const std::string& /*rpc_address*/) {}
  // Who lives where. Called whenever the node learns of it; replaces the former table. Any thread.
  virtual void SetAddresses(std::map<NodeId, std::string> rpc_addresses) = 0;
  // Who this node is, for Hello: known after bootstrap, join or restart. Any thread.
  virtual void SetIdentity(ClusterId cluster, NodeId node) = 0;
  // From now on, nodes that do not support the level get no link. Any thread.
  virtual void RequireFormatLevel(FormatLevel /*level*/) {}
  virtual std::vector<PeerFigures> Figures() { return {}; }  // of those it has met. Any thread
};

}  // namespace decree::node

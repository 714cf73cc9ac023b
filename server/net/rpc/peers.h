// The transport over TCP: one connection a peer for consensus and calls, another for bulk, dialled
// when there is something to send.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "kv/base/log_sink.h"
#include "server/net/door.h"
#include "server/net/rpc/peer_tuning.h"
#include "server/net/runtime.h"
#include "server/node/common/transport.h"

namespace decree::net {

class Guard;

class Peers final : public node::Transport {
 public:
  // The runtime outlives the transport, and so does the guard, whose certificates it shows.
  Peers(Runtime& runtime, LogSink log, const Guard* guard = nullptr, const PeerTuning& tuning = {});
  ~Peers() override;  // after the runtime stopped

  // Where messages to this node itself go. Before anything is sent.
  void SetDoor(NodeDoor* door);
  const LinkIdentity& identity() const;
  // The node has connected to this one, so it is running: the next message to it dials at once.
  void OnConnectedFrom(NodeId node);
  // Ends all links; calls are answered kUnavailable or kOutcomeUnknown, later ones too.
  void Shutdown();

  void Send(std::vector<consensus::Envelope> envelopes) override;
  void Call(Executor& on, NodeId to, node::Channel channel, RpcRequest request,
            RpcReply reply) override;
  void CallAddress(Executor& on, const std::string& rpc_address, RpcRequest request,
                   RpcReply reply) override;
  std::optional<Hello> LastHelloFrom(const std::string& rpc_address) override;
  void ClaimAddress(NodeId node, const std::string& rpc_address) override;
  void SetAddresses(std::map<NodeId, std::string> rpc_addresses) override;
  void SetIdentity(ClusterId cluster, NodeId node) override;
  void RequireFormatLevel(FormatLevel level) override;
  std::vector<node::PeerFigures> Figures() override;

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace decree::net

// What listeners and links know of their node: its interface and its identity.
#pragma once

#include <atomic>
#include <cstdint>

#include "kv/api/hello.h"
#include "server/node/common/node_door.h"

namespace decree::net {

using node::NodeDoor;

// Who this node says it is when a link begins. Written by the node, read by every link.
struct LinkIdentity {
  std::atomic<std::uint64_t> cluster{0};
  std::atomic<std::uint32_t> node{0};
  Hello ToHello() const {
    return {.cluster = ClusterId{cluster.load()}, .node = NodeId{node.load()}};
  }
  // Clients may use the oldest protocol, but nodes must support the directories' level (U2).
  std::atomic<std::uint64_t> oldest_peer_protocol{kOldestProtocol};
  Hello ToPeerHello() const {
    Hello hello = ToHello();
    hello.oldest = oldest_peer_protocol.load();
    return hello;
  }
};

}  // namespace decree::net

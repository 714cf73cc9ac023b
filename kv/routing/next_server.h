// Where the next read goes after a node has answered one.
#pragma once

#include "kv/routing/courier.h"

namespace decree {

// A follower names its `leader`, which placement keeps behind good links. A caller that does not
// know its distances stays with the node that works.
inline NodeId NextServer(Courier& courier, NodeId server, NodeId leader) {
  return leader && courier.DistanceOf(leader) < courier.DistanceOf(server) ? leader : server;
}

}  // namespace decree

// Finds the cluster again when this node has no map, or nobody in it answers: asks the addresses it
// was told to join (on a rejoin `--join` only adds addresses to try). Who answers
// there is known by its id, so that nodes whose addresses all changed meet again. The nodes of the
// map are asked in turn. Whoever is asked is told the map and where we are now: it may wait for us
// at an address that we have left, or know nothing of us. What it is told it tries before it
// believes it, and an address that works stays. Worker 0 only.
#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "kv/base/scope.h"
#include "server/node/control/placement/placement_link.h"

namespace decree::node {

class ClusterSearch {
 public:
  ClusterSearch(ControlContext& node, MapCache& maps, const PlacementLink& link)
      : node_(&node), maps_(maps), link_(link) {}

  void Start();
  void Stop() { scope_.Cancel(); }
  // Tells the transport where the nodes are: what the map says, unless a node answered elsewhere
  // since its entry changed.
  void SetAddresses();
  void OnTold(NodeId node, const std::string& address);  // by the node itself

 private:
  struct Found {
    std::string at;
    std::string instead_of;  // the map's word at that time
  };

  void Tick();
  bool Lost() const;
  RpcRequest Call() const;
  void Ask(const std::string& address);
  void AskNextNode();
  void AskNode(NodeId node);
  std::string WhereWeLook(NodeId node) const;
  bool Reaches(NodeId node) const;
  void OnAnswerFrom(NodeId node, const std::string& address);
  void OnAnswer(const std::string& address, const RpcResponse& response);

  ControlContext* node_;
  MapCache& maps_;
  const PlacementLink& link_;
  Scope scope_;
  Instant started_;
  bool lost_ = false;
  std::size_t next_node_ = 0;  // of the map
  std::map<NodeId, Found> found_;
  std::map<NodeId, Instant> answered_;  // last, where we look for them
};

}  // namespace decree::node

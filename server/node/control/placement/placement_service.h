// Handles the requests that are meant for the placement leader: administration, joins and reports.
// A node that does not lead forwards or refuses them. Control executor only.
#pragma once

#include <string_view>

#include "server/node/admin/admin_target.h"
#include "server/node/control/placement/placement_desk.h"
#include "server/node/control/placement/placement_link.h"
#include "server/node/control/startup/duplicate_check.h"
#include "server/node/control/state/token_keeper.h"
#include "server/node/health/peer_monitor.h"

namespace decree::node {

class PlacementService {
 public:
  PlacementService(ControlContext& node, const MapCache& maps, PlacementDesk& desk,
                   PlacementLink& link, DuplicateCheck& duplicates, const Identity& identity,
                   const TokenKeeper& tokens, const PeerMonitor& peers)
      : node_(&node),
        maps_(maps),
        desk_(desk),
        link_(link),
        duplicates_(duplicates),
        identity_(identity),
        tokens_(tokens),
        peers_(peers) {}

  void HandleAdmin(NodeId from, RpcRequest&& request, RpcReply&& reply);
  void HandleJoin(NodeId from, RpcRequest&& request, RpcReply&& reply);
  void HandleReport(NodeId from, const RpcRequest& request, RpcReply&& reply);

 private:
  RpcResponse NotLeader();
  void Inspect(NodeId from, std::string_view method, const AdminTarget& target,
               RpcRequest&& request, RpcReply&& reply);
  void HandleSnapshots(NodeId from, const AdminRequest& request, AdminTarget target,
                       RpcReply&& reply);
  void PassAdminOn(NodeId from, RpcRequest&& request, RpcReply&& reply, bool unsure);
  void RegisterJoiner(const WithLevel<JoinRequest>& join, RpcReply&& reply);
  void AcceptReport(NodeReport report, FormatLevel used, const RpcReply& reply);

  ControlContext* node_;
  const MapCache& maps_;
  PlacementDesk& desk_;
  PlacementLink& link_;
  DuplicateCheck& duplicates_;
  const Identity& identity_;
  const TokenKeeper& tokens_;
  const PeerMonitor& peers_;
};

}  // namespace decree::node

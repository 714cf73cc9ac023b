// Carries calls to the nodes of a cluster: one link an address. Node 0 is whichever node answers: a
// configured endpoint or, when those fail, any node of the shard map. On the loop's thread only.
//
// A node's advertised address may be unreachable from here, for example behind a port-forward.
// Shard calls then go to a configured endpoint, which is that node or relays them to it.
//
// A courier stays with one cluster. It names a successor once no known address leads to that
// cluster, and a configured endpoint leads to a later generation of its store. Generations only
// grow, so a client never alternates between two that both run.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/src/transport/endpoint_check.h"
#include "client/src/transport/link.h"
#include "client/src/transport/store_search.h"
#include "kv/base/scope.h"
#include "kv/routing/router.h"

namespace decree::client {

class RemoteCourier : public Courier {
 public:
  // `successor`: what an earlier courier has named. Without one, the endpoints decide the cluster.
  RemoteCourier(IoLoop& loop, std::shared_ptr<LinkShared> shared,
                std::vector<std::string> endpoints, std::optional<StoreIdentity> successor = {});

  void Call(NodeId node, RpcRequest request, RpcReply reply) override;
  void Close();

  // Where addresses of nodes come from; may answer null.
  using MapSource = std::function<std::shared_ptr<const ShardMap>()>;
  void UseMap(MapSource source) { map_ = std::move(source); }
  // The callback must not destroy the courier.
  void OnSuccessor(std::function<void(const StoreIdentity&)> follow) {
    follow_ = std::move(follow);
  }
  bool connected() const;  // to any node of its cluster

 private:
  // Whether an endpoint reaches a node. Calls are relayed only after a probe has succeeded, so that
  // those to a node that is down still fail at once.
  struct RelayState {
    bool works = false;
    bool timer_set = false;
    Instant next_probe{};  // kNever while one is in flight
  };

  EndpointCheck::Hooks CheckHooks();
  void CallNode(NodeId node, const std::string& address, RpcRequest request, RpcReply reply);
  void DialOthersLater(Link& link, std::uint64_t call, Duration delay);
  void ProbeLater(NodeId node, const std::string& address);
  void Probe(NodeId node, const std::string& address);
  void OnProbe(NodeId node, const std::string& address, bool works);
  Link* EndpointOf(NodeId node);  // null: no open endpoint is that node
  Link* RelayEndpoint();          // null: no open endpoint can relay
  Link& LinkTo(const std::string& address);
  bool IsForeign(const Link& link) const;
  std::vector<const Link*> ForeignLinks() const;
  bool IsClusterLost();
  void AskForeignNodes();
  void OnSearched();
  bool RefusesForLoneNode(RpcReply& reply);
  Link& AnyLink();
  std::vector<std::string> Candidates() const;

  IoLoop& loop_;
  const std::shared_ptr<LinkShared> shared_;
  const std::vector<std::string> endpoints_;
  MapSource map_;
  std::map<std::string, std::shared_ptr<Link>> links_;
  std::size_t next_endpoint_ = 0;
  std::map<NodeId, RelayState> relays_;
  EndpointCheck check_{loop_, CheckHooks()};
  std::optional<StoreIdentity> own_;  // if it is a successor, or once foreign nodes were asked
  StoreSearch search_{loop_, shared_, [this] { OnSearched(); }};
  std::function<void(const StoreIdentity&)> follow_;
  std::vector<RpcReply> held_watches_;  // until the search has ended its round
  bool met_foreign_ = false;            // as of the last change of a link
  bool closed_ = false;
  Scope scope_;  // until Close: timers and late replies may outlive the courier
};

}  // namespace decree::client

#include "server/embedded/membership.h"

#include <algorithm>
#include <future>
#include <memory>
#include <string>

#include "client/bulk/admin_call.h"
#include "server/embedded/node_access.h"
#include "server/embedded/poll_until.h"

namespace decree {
namespace {

// A failed node never answers.
constexpr std::chrono::seconds kControlPlaneTimeout{5};

// The program's own clients are refused during a stop, so this has a gate of its own.
class Departure {
 public:
  Departure(net::Server& server, bool at_stop) : server_(server), at_stop_(at_stop) {
    gate_->Open(AccessTo(server));
  }
  ~Departure() { gate_->Shut(); }
  Departure(const Departure&) = delete;
  Departure& operator=(const Departure&) = delete;

  Status Run(milliseconds timeout) {
    const Client client(MakeLocalBackend(gate_), kNodeAdminTimeout);
    server_.core().ExpectRemoval();
    Status left = PollUntil(timeout, [&](milliseconds wait) { return Step(client, wait); });
    if (!left || !removed_) return left;
    const auto recorded = std::make_shared<std::promise<void>>();
    server_.core().RecordRemoval([recorded] { recorded->set_value(); });
    recorded->get_future().wait_for(kControlPlaneTimeout);
    return {};
  }
  bool last() const { return last_; }

 private:
  // Each step follows from the cluster's state, so none is lost with a placement leader.
  Status Step(const Client& client, milliseconds wait) {
    removed_ = server_.core().removed();
    if (removed_) return {};
    const auto listed = bulk::CallAdmin<admin::Nodes>(client, "GET", "nodes", nullptr, wait);
    // The last node may stop before its answer to the removal arrives. A cluster that still runs
    // forgets a silent, empty node by itself.
    if (!listed) return at_stop_ && drained_ ? Status() : listed.error();
    std::string state = "removed";  // an ephemeral node is then no longer listed
    std::uint64_t replicas = 0;
    bool has_peers = false;
    for (const admin::Node& node : listed->nodes) {
      if (node.id == server_.core().id().value) {
        state = node.state;
        replicas = node.replicas;
      } else {
        // A dead one may only have lost sight of the placement group, and needs it to leave.
        has_peers = has_peers || !node.removed();
      }
    }
    removed_ = state == "removed";
    last_ = !removed_ && at_stop_ && !has_peers;
    if (removed_ || last_) return {};
    Error unfinished(Errc::kDeadlineExceeded, "the node is still being drained, and holds " +
                                                  std::to_string(replicas) +
                                                  " replicas; see `decree plan --explain`");
    // A node in maintenance is listed as draining too.
    if (state == "draining" && draining_) return unfinished;
    drained_ = state == "drained";
    const Status changed = Change(client, drained_ ? "remove" : "drain", wait);
    draining_ = changed.has_value();
    removed_ = changed && drained_;
    if (removed_) return {};
    // Of nodes that stop together, the last one takes the replicas of the others, and waits for
    // them.
    if (at_stop_ && !changed && changed.error() == Errc::kImpossible) {
      return Error(Errc::kDeadlineExceeded, changed.error().detail());
    }
    return changed || changed.error() == Errc::kOutcomeUnknown ? unfinished : changed;
  }

  Status Change(const Client& client, const std::string& action, milliseconds wait) const {
    const std::string target = "/v1/admin/nodes/" + ToString(server_.core().id()) + ":" + action;
    const Result<AdminReply> reply = Administer(client, "POST", target, {}, wait);
    return reply ? Status() : reply.error();
  }

  net::Server& server_;
  const bool at_stop_;
  const std::shared_ptr<NodeGate> gate_ = std::make_shared<NodeGate>();
  bool draining_ = false;
  bool drained_ = false;
  bool removed_ = false;
  bool last_ = false;
};

}  // namespace

Status WaitUntilNewNodeIsReady(net::Server& server, milliseconds timeout) {
  return PollUntil(timeout, [&server](milliseconds /*wait*/) -> Status {
    const auto verdict = std::make_shared<std::promise<Status>>();
    std::future<Status> known = verdict->get_future();
    server.core().CheckStrictReadiness(
        node::ReadinessScope::kNewNode,
        [verdict](const Status& ready) { verdict->set_value(ready); });
    if (known.wait_for(kControlPlaneTimeout) == std::future_status::ready) return known.get();
    return Error(Errc::kUnavailable, "the node does not answer");
  });
}

Status LeaveCluster(net::Server& server, milliseconds timeout) {
  return Departure(server, /*at_stop=*/false).Run(timeout);
}

Status LeaveAtStop(net::Server& server, milliseconds timeout) {
  if (!server.core().HasPeers() || server.core().removed() || !server.core().ready()) return {};
  const auto log = [&server](LogLevel level, const std::string& line) {
    if (server.log()) server.log()(level, line);
  };
  log(LogLevel::kInfo, "leaving the cluster, because this node is ephemeral");
  Departure departure(server, /*at_stop=*/true);
  if (const Status left = departure.Run(timeout); !left) {
    Error error(left.error().code(),
                "this ephemeral node could not leave its cluster: " + left.error().detail());
    log(LogLevel::kError, error.detail());
    return error;
  }
  log(departure.last() ? LogLevel::kWarn : LogLevel::kInfo,
      departure.last() ? "this is the last node, so its directories hold the whole store"
                       : "left the cluster");
  return {};
}

}  // namespace decree

// This node's one record of a peer. The PeerMonitor adds what its probes see, and the leaders of
// all shards add how late the peer votes. Routing and leases go by it.
//
// Any thread. Concurrent updates may lose a sample, which is harmless: a wrong verdict costs only
// time.
#pragma once

#include <atomic>
#include <map>
#include <memory>

#include "kv/base/ids.h"
#include "kv/base/time.h"

namespace decree::node {

class PeerHealth {
 public:
  struct Link {
    std::atomic<NodeId> relay;          // that reaches the peer while this node does not
    std::atomic<Duration> round_trip;   // without queueing; 0: unknown
    std::atomic<bool> impaired{false};  // it is unreachable, or answers late again and again
  };
  Link& link() { return link_; }

  // A vote was due at `due`, and has arrived now or is still missing. `delays_write`: the peer
  // holds a lease. Time in which several shards wait counts once.
  void OnVoteDue(Instant due, Instant now, bool delays_write);
  bool AllowsLease(Instant now) const { return !link_.impaired && now >= refused_until_.load(); }
  // For how long its votes were overdue within about the last ten seconds.
  Duration RecentLag(Instant now) const;

 private:
  Link link_;
  std::atomic<Duration> lag_;  // summed up; early votes reduce it
  std::atomic<Instant> counted_until_;
  std::atomic<Duration> recent_lag_;  // as of counted_until_
  std::atomic<Duration> backoff_;
  std::atomic<Instant> refused_until_;
};

using PeerHealthTable = std::map<NodeId, std::shared_ptr<PeerHealth>>;

}  // namespace decree::node

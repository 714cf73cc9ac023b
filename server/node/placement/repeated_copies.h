// Finds voters that fetch one snapshot after another. No move covers such a replica, so the nodes'
// reports are the only evidence.
#pragma once

#include <cstdint>
#include <map>

#include "server/node/common/node_rpc.h"
#include "server/node/placement/placement_port.h"

namespace decree::node {

class RepeatedCopies {
 public:
  // A replica that is not reported for this long is gone.
  static constexpr Duration kForgetAfter = 60s;

  void OnReport(const NodeReport& report, Instant now);
  void AddAlarms(ReplicaFindings& findings, Instant now) const;

 private:
  struct Fetch {
    NodeId node;
    Slot applied;  // when it was last seen fetching
    Instant seen_at;
    std::uint32_t copies = 1;
    bool running = true;
    // The leader's last two reports. A distant voter that keeps up reaches only the older one.
    Slot leader_applied = {};
    Slot goal = {};
  };

  std::map<ReplicaKey, Fetch> fetches_;
};

}  // namespace decree::node

// Answers GET /readyz?strict=true: whether this node has caught up and its shards have all their
// voters. For ?caught_up=true, a quorum of them is enough. A new node needs all voters of all
// shards, so that a rollout halts until the node before it is replaced. It asks the replicas
// directly, because reports to the placement leader lag, and uses only calls that every release
// answers. Worker 0.
#pragma once

#include <cstddef>
#include <functional>
#include <vector>

#include "decree/result.h"
#include "kv/base/time.h"
#include "server/node/common/node_door.h"
#include "server/node/control/placement/placement_link.h"

namespace decree::node {

class StrictReadiness {
 public:
  using Done = std::function<void(const Status&)>;

  StrictReadiness(ControlContext& node, const MapCache& maps, PlacementLink& link,
                  ReadinessScope scope)
      : node_(&node), maps_(maps), link_(link), scope_(scope) {}

  // The answer comes from a round of questions that starts after this call. An error is
  // kUnavailable, with the first reason that was found.
  void Check(Done done);

 private:
  class Round;

  void ScheduleRound();
  void OnRoundEnded(const Status& status, std::size_t calls);

  ControlContext* node_;
  const MapCache& maps_;
  PlacementLink& link_;
  const ReadinessScope scope_;
  std::vector<Done> waiting_;  // for the next round
  std::vector<Done> served_;   // by the running round
  bool busy_ = false;          // a round is scheduled or running
  Instant next_round_{};
};

}  // namespace decree::node

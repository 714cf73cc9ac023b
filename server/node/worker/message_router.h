// Carries consensus messages to and from the replicas of one worker. Deliver may be called on any
// thread, and the other methods only on that worker.
#pragma once

#include <functional>
#include <set>
#include <utility>
#include <vector>

#include "consensus/messages.h"
#include "kv/base/ids.h"
#include "server/node/worker/replica_table.h"
#include "server/node/write/space_gate.h"

namespace decree::node {

class MessageRouter {
 public:
  using Routers = std::function<MessageRouter&(std::size_t)>;  // of each worker

  MessageRouter(WorkerEnv& worker, const ReplicaTable& replicas, SpaceGate& space_gate,
                Routers routers)
      : worker_(worker),
        replicas_(replicas),
        space_gate_(space_gate),
        routers_(std::move(routers)) {}

  // The messages must be for shards of this worker.
  void Deliver(std::vector<consensus::Envelope> envelopes);
  void Send(std::vector<consensus::Envelope> envelopes);
  // Replicas that sleep under a leader on that node may have lost it. They wake one by one.
  void WakeSleepersOf(NodeId leader);

 private:
  void Receive(std::vector<consensus::Envelope>&& envelopes);
  void PassToTwin(const consensus::Envelope& envelope);

  WorkerEnv& worker_;
  const ReplicaTable& replicas_;
  SpaceGate& space_gate_;
  const Routers routers_;
  std::set<ReplicaKey> waking_;  // that WakeSleepersOf has not woken yet
};

}  // namespace decree::node

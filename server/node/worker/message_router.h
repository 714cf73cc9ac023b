// Carries consensus messages to and from the replicas of one worker. Deliver may be called on any
// thread, and the other methods only on that worker.
#pragma once

#include <set>
#include <vector>

#include "consensus/messages.h"
#include "kv/base/ids.h"

namespace decree::node {

struct NodeShared;
class Worker;

class MessageRouter {
 public:
  MessageRouter(NodeShared& node, Worker& worker) : node_(node), worker_(worker) {}

  // The messages must be for shards of this worker.
  void Deliver(std::vector<consensus::Envelope> envelopes);
  void Send(std::vector<consensus::Envelope> envelopes);
  // Replicas that sleep under a leader on that node may have lost it. They wake one by one.
  void WakeSleepersOf(NodeId leader);

 private:
  void Receive(std::vector<consensus::Envelope>&& envelopes);
  void PassToTwin(const consensus::Envelope& envelope);

  NodeShared& node_;
  Worker& worker_;
  std::set<ReplicaKey> waking_;  // that WakeSleepersOf has not woken yet
};

}  // namespace decree::node

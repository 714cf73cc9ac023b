#include "server/node/worker/message_router.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "kv/base/mark.h"

namespace decree::node {
namespace {

// Shards whose leader may be lost wake at most so fast on the average: 1,000 a second.
constexpr Duration kWakeSpread = 1ms;

}  // namespace

void MessageRouter::Deliver(std::vector<consensus::Envelope> envelopes) {
  worker_.executor().Post(
      [this, batch = std::move(envelopes)]() mutable { Receive(std::move(batch)); });
}

void MessageRouter::Receive(std::vector<consensus::Envelope>&& envelopes) {
  for (consensus::Envelope& envelope : envelopes) {
    // Messages never create replicas: one for an unknown or removed id is dropped.
    const auto host = replicas_.FindHost({envelope.shard, envelope.to.id});
    if (!host) SOMETIMES(message_for_an_unknown_replica);
    if (!host) PassToTwin(envelope);
    if (!host || !space_gate_.AdmitReplication(*host, envelope.message)) continue;
    host->Receive(std::move(envelope));
  }
}

// X7: a parent addresses its twins like any learner, but they are stored under the child's id.
void MessageRouter::PassToTwin(const consensus::Envelope& envelope) {
  const auto& ranges = worker_.router().ranges();
  if (!ranges || envelope.shard == kPlacementShard) return;
  // Any id that a split of the shard can create, by worker.
  std::map<std::size_t, std::vector<ShardId>> children;
  for (std::uint32_t bit = ranges->roots(); bit < kMaxShards; bit *= 2) {
    const ShardId child{envelope.shard.value + bit};
    if (bit > envelope.shard.value) children[worker_.IndexOfWorker(child)].push_back(child);
  }
  for (auto& [index, ids] : children) {
    MessageRouter* const to = &routers_(index);
    Task pass = [to, ids = std::move(ids), envelope = envelope]() mutable {
      for (const ShardId child : ids) {
        const auto twin = to->replicas_.FindHost({child, envelope.to.id});
        if (!twin || !to->space_gate_.AdmitReplication(*twin, envelope.message)) continue;
        twin->Receive(consensus::Envelope(envelope));
      }
    };
    to == this ? pass() : to->worker_.executor().Post(std::move(pass));
  }
}

void MessageRouter::Send(std::vector<consensus::Envelope> envelopes) {
  if (worker_.closed()) return;
  std::erase_if(envelopes, [this](const consensus::Envelope& envelope) {
    if (!std::holds_alternative<consensus::Learn>(envelope.message)) return false;
    const auto host = replicas_.FindHost({envelope.shard, envelope.from.id});
    return host && !space_gate_.MayAskForLog(*host);
  });
  const auto stays = [here = worker_.node()](const auto& envelope) {
    return envelope.to.node == here;
  };
  std::vector<consensus::Envelope> local;
  std::ranges::copy_if(envelopes, std::back_inserter(local), stays);
  std::erase_if(envelopes, stays);
  if (!envelopes.empty()) worker_.resources().transport->Send(std::move(envelopes));
  // A twin may live on another worker than its parent.
  for (consensus::Envelope& envelope : local) {
    routers_(worker_.IndexOfWorker(envelope.shard)).Deliver({std::move(envelope)});
  }
}

// All at once, their elections would keep each other from being held in time.
void MessageRouter::WakeSleepersOf(NodeId leader) {
  std::vector<ReplicaKey> sleepers;
  replicas_.ForEachHost([&](const ReplicaHost& host) {
    const auto known = host.replica().leader();
    if (!host.replica().asleep() || !known || known->node != leader) return;
    if (waking_.insert(host.key()).second) sleepers.push_back(host.key());
  });
  const Duration spread = worker_.config().consensus.election_max +
                          kWakeSpread * static_cast<std::int64_t>(sleepers.size());
  for (const ReplicaKey& key : sleepers) {
    SOMETIMES(sleeper_woken_for_a_lost_node);
    const auto word = worker_.executor().RandomWord() % static_cast<std::uint64_t>(spread.count());
    worker_.executor().RunAt(worker_.executor().Now() + Duration(static_cast<std::int64_t>(word)),
                             [this, key] {
                               waking_.erase(key);
                               if (const auto host = replicas_.FindHost(key)) host->WakeUp();
                             });
  }
}

}  // namespace decree::node

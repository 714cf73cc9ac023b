// Reads on the disk's threads what applying a key-value slot would otherwise read on the worker:
// the heads of old rows, checked ranges, and the next key to expire. Only this shard waits for it.
// It never changes what a slot does, because Apply reads whatever is still missing.
#pragma once

#include <cstddef>

#include "kv/state/state_machine.h"
#include "server/node/context/tombstone_tracker.h"
#include "server/node/group/replica_host.h"

namespace decree::node {

class Prefetcher {
 public:
  Prefetcher(ReplicaHost& host, store::KvMachine& kv, TombstoneTracker& tombstones)
      : host_(host), context_(host.context()), kv_(kv), tombstones_(tombstones) {}

  std::size_t Start(const consensus::ChosenDecree& chosen);  // as ReplicaService::Prefetch
  // Call it after applying. No slot waits for this search.
  void SearchExpiry();

 private:
  bool StartRangeRead(const store::RangeRead& read);

  ReplicaHost& host_;
  const ReplicaContext& context_;
  store::KvMachine& kv_;
  TombstoneTracker& tombstones_;
};

}  // namespace decree::node

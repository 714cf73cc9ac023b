// The locks that a stopped node's replicas hold, for the report of an unsafe recovery (T7).
#pragma once

#include <set>
#include <string>
#include <vector>

#include "kv/api/transaction.h"
#include "server/node/control/recovery/last_resort.h"

namespace decree::node {

struct HeldLocks {  // of one attempt in one shard
  ShardId shard;
  txn::AttemptId attempt;
  ShardId home;
  bool orphaned = false;  // the home cannot be recovered, so no Query will ever be answered
  std::set<std::string> keys;
};

// The intents in the rows, and the prepares after them in the log that no Resolve follows. The log
// is not applied, so some of these prepares may have been refused. Replicas that cannot be read are
// left out: they must not prevent the recovery of others.
std::vector<HeldLocks> FindHeldLocks(store::Disk& disk, const Loss& loss);

}  // namespace decree::node

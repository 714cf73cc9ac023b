#include "kv/state/shard_stamp.h"

#include "kv/base/bug.h"

namespace decree::store {

ShardStamp StampOf(const KvMachine& machine) {
  const MachineFacts& facts = machine.facts();
  return {facts.applied, facts.last_version, facts.time_ms, machine.FirstExpiry(),
          HasPreparedWrites(machine)};
}

bool HasPreparedWrites(const KvMachine& machine) {
  const txn::LockTable& locks = machine.transactions().locks();
  return !locks.empty() &&
         !locks.Blockers({.ranges = {txn::ScanRange()}}, machine.facts().time_ms).empty();
}

// An expired key is hidden before its removal takes a version, so the time counts too.
bool ViewHolds(const ShardStamp& pinned, const ShardStamp& confirmed) {
  const bool written = pinned.version != confirmed.version && !DECREE_BUG(SNAPSHOT_IGNORES_VERSION);
  const bool expired =
      pinned.time_ms != confirmed.time_ms && pinned.first_expiry <= confirmed.time_ms;
  // A shared lock on an overdue key is released without a version, so the pin's locks count too.
  const bool prepared =
      pinned.prepared || (confirmed.prepared && !DECREE_BUG(SNAPSHOT_CHECKS_LOCKS_AT_PIN));
  return !written && !expired && !prepared;
}

}  // namespace decree::store

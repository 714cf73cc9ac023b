// The rule that confirms the views of a read snapshot (docs/internals/read-snapshots.md).
#pragma once

#include <cstdint>

#include "kv/state/state_machine.h"

namespace decree::store {

struct ShardStamp {
  Slot applied;
  std::uint64_t version = 0;  // the last one that the shard has assigned
  WallMs time_ms = 0;
  WallMs first_expiry = 0;  // a lower bound
  bool prepared = false;    // see HasPreparedWrites
  DECREE_FIELDS(applied, version, time_ms, first_expiry, prepared)
};

ShardStamp StampOf(const KvMachine& machine);

// This includes a shared lock on an overdue key. Its holder has read the key as live, and may still
// commit after a view has shown it as expired.
bool HasPreparedWrites(const KvMachine& machine);

// Whether a view has shown the shard's rows all the time from its pin to the confirmation.
bool ViewHolds(const ShardStamp& pinned, const ShardStamp& confirmed);

}  // namespace decree::store

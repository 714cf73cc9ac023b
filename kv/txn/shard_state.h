// The transaction state of one shard, and the dispatch of the commands that change it.
#pragma once

#include "kv/txn/home.h"
#include "kv/txn/participant.h"

namespace decree::txn {

struct ShardState {
  Participant participant;
  Home home;

  // Applies a kTransactionStep or a kFence that is within the limits of kv/api/limits.h. A
  // malformed one changes nothing. Fails only if a row cannot be read.
  Result<CommandResult> Apply(const CommandView& command, const ShardContext& shard);

  const LockTable& locks() const { return participant.locks(); }
  bool empty() const { return locks().empty() && home.decisions().empty(); }
};

}  // namespace decree::txn

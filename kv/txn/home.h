// A shard as the home of transactions: its log decides each attempt, once. Deterministic.
#pragma once

#include <map>
#include <utility>
#include <vector>

#include "kv/txn/lock_table.h"
#include "kv/txn/shard_context.h"

namespace decree::txn {

class Home {
 public:
  void Restore(Decision decision) { decisions_.emplace(decision.id, std::move(decision)); }

  // `locks` are those that other transactions hold in this shard. `keyed` is as in
  // LimitValues. Fails only if a row cannot be read.
  Result<CommandResult> OnDecide(const Decide& decide, const std::vector<BatchOpView>& ops,
                                 const LockTable& locks, const ShardContext& shard,
                                 bool keyed = false);
  CommandResult OnQuery(const Query& query, const ShardContext& shard);
  CommandResult OnForget(const Forget& forget, const ShardContext& shard);

  const std::map<AttemptId, Decision>& decisions() const { return decisions_; }

 private:
  void Record(Decision decision, const ShardContext& shard);

  std::map<AttemptId, Decision> decisions_;
};

}  // namespace decree::txn

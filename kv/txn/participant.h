// A shard as a participant of transactions: it prepares and resolves intents, and keeps the fences
// of backups. Deterministic: everything follows from the log.
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

#include "kv/txn/lock_table.h"
#include "kv/txn/shard_context.h"

namespace decree::txn {

// A shard refuses new prepares while its intents take this much memory.
inline constexpr std::size_t kMaxIntentBytes = std::size_t{16} << 20;
inline constexpr std::size_t kMaxFences = 16;

class Participant {
 public:
  void Restore(Intent intent) { locks_.Add(std::move(intent)); }
  void Restore(std::vector<FenceRecord> fences) { fences_ = std::move(fences); }

  // These fail only if a row cannot be read.
  Result<CommandResult> OnPrepare(const Prepare& prepare, const std::vector<BatchOpView>& ops,
                                  const ShardContext& shard);
  Result<CommandResult> OnResolve(const Resolve& resolve, const ShardContext& shard);
  // `decisions` is the number of this shard's decision records, for the answer.
  CommandResult OnFence(const Fence& fence, std::size_t decisions, const ShardContext& shard);

  const LockTable& locks() const { return locks_; }
  bool IsFenced(WallMs now) const;

 private:
  void DropExpiredFences(const ShardContext& shard);

  LockTable locks_;
  std::vector<FenceRecord> fences_;
};

}  // namespace decree::txn

// What a transaction step sees of the shard in whose log it is applied.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "kv/api/transaction.h"
#include "kv/txn/batch.h"
#include "kv/txn/lock_table.h"

namespace decree::txn {

struct FenceRecord {
  std::uint64_t id = 0;
  Slot since;
  WallMs until_ms = 0;
  DECREE_FIELDS(id, since, until_ms)
};

// Stores the protocol's state in the same atomic write as the keys.
class RecordStore {
 public:
  virtual void AddIntent(const Intent& intent) = 0;
  virtual void RemoveIntent(AttemptId id) = 0;
  virtual void AddDecision(const Decision& decision) = 0;
  virtual void RemoveDecision(AttemptId id) = 0;
  virtual void SetFences(const std::vector<FenceRecord>& fences) = 0;

  // The results of committed intents, for repeated requests (T5).
  virtual bool HasRoomForResults() const = 0;
  virtual void KeepResult(AttemptId id, const CommandResult& result, std::uint64_t keep_ms) = 0;
  virtual Result<std::optional<CommandResult>> FindResult(AttemptId id) const = 0;

 protected:
  ~RecordStore() = default;
};

struct ShardContext {
  KeyStore& keys;
  RecordStore& records;
  LogPosition position;
  std::uint64_t limit_scale = 1;  // the factor of kMaxIntentBytes
  WallMs now() const { return keys.time().now; }
};

// The result of a command that met a lock. It is never stored or sent: the leader proposes the
// command again after the release (T6).
inline CommandResult LockConflict() { return {.code = Errc::kLocked}; }
// The result of a Decide that aborted only this attempt. It is never stored either.
inline CommandResult AttemptAborted() { return {.code = Errc::kConflict}; }
inline bool IsTransient(const CommandResult& result) {
  return result.code == Errc::kLocked || result.code == Errc::kConflict;
}

}  // namespace decree::txn

// The answers of commands with an idempotency key (kv/routing/idempotency.h), kept for an hour of
// replicated time in rows of their own: so they go wherever the shard goes, and outlive every
// session and every leader. Checked at apply, where two that are under way at once are seen too.
//
// An answer is what the log decided by the keys' values: done, a false condition, a counter that
// cannot be added to, or a result that is too large. A refusal is none.
//
// Nothing is forgotten before its hour is over, or a repeat would run again. So at the limit new
// keys are turned away (kBusy) until old ones go; those that are known are still answered.
//
// In memory are the sum of the sizes and the earliest expiry; commands without a key cost nothing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "decree/result.h"
#include "kv/api/command.h"
#include "kv/engine/row_writer.h"
#include "kv/state/kv_rows.h"
#include "kv/state/row_range.h"

namespace decree::store {

struct IdempotencyLimits {
  std::uint64_t bytes = std::uint64_t{64} << 20;  // of a shard: some 500,000 puts
  WallMs kept_ms = 60 * 60 * 1000;
  // More than the commands of a batch, so that what is over goes faster than new ones come.
  std::size_t purged_per_slot = 2'048;
};

class IdempotencyTable {
 public:
  explicit IdempotencyTable(IdempotencyLimits limits = {}) : limits_(limits) {}

  // After start-up, a snapshot, or a batch that could not be written.
  Status Load(const RowView& view);
  // `admits_during_purge`: nothing is refused while the last Purge has left expired answers, of
  // which a shard that was idle since its split may have more than its limit.
  void SetLimit(std::uint64_t bytes, bool admits_during_purge) {
    limits_.bytes = bytes;
    admits_during_purge_ = admits_during_purge;
  }

  // What becomes of a command: a result means "answer this, do not execute"; none means "execute,
  // then Remember". `renews`: a repeat starts the time for which its answer is kept again.
  Result<std::optional<CommandResult>> Admit(const OnceToken& token, WallMs now, RowWriter& rows,
                                             bool renews = false);
  void Remember(const OnceToken& token, const CommandResult& result, WallMs now, RowWriter& rows);
  // The same for a result that is looked up by its name alone. The name must be new.
  void Keep(const OnceToken& token, const CommandResult& result, WallMs expires_at_ms,
            RowWriter& rows);
  static Result<std::optional<CommandResult>> Find(const OnceToken& token, WallMs now,
                                                   const RowWriter& rows);
  // As Find, and removes what it returns.
  Result<std::optional<CommandResult>> Take(const OnceToken& token, WallMs now, RowWriter& rows);
  // Beyond the limit, so that idempotency keys alone cannot stop transactions.
  bool HasRoomToKeep() const { return HasRoom(limits_.bytes + limits_.bytes / 2); }
  bool HasRoomToSpare() const { return bytes_ < limits_.bytes / 4; }
  WallMs kept_ms() const { return limits_.kept_ms; }
  // Forgets what is over, a bounded number; the rest counts as unknown already.
  Status Purge(WallMs now, RowWriter& rows);
  // Writes the sum of the sizes if it changed since the last call.
  void WriteSize(RowWriter& rows);

  // The rows that Purge would read at that time, if any.
  std::optional<RowRange> PurgeRange(WallMs now) const;

  std::uint64_t bytes() const { return bytes_; }
  WallMs first_expiry() const { return first_expiry_; }

 private:
  bool HasRoom(std::uint64_t limit) const {
    return bytes_ < limit || (admits_during_purge_ && purge_is_behind_);
  }
  void Forget(WallMs expires_at_ms, const OnceToken& token, std::uint64_t bytes, RowWriter& rows);

  IdempotencyLimits limits_;
  std::uint64_t bytes_ = 0;
  std::uint64_t written_bytes_ = 0;  // as the rows have it
  WallMs first_expiry_ = kNoExpiry;  // at or below the earliest
  bool admits_during_purge_ = false;
  bool purge_is_behind_ = false;
};

}  // namespace decree::store

// Implicit sessions that a shard has evicted from memory before they expired. Format level 6.
//
// Many short-lived clients would otherwise displace the result that another client still has to
// fetch. A spilled session is one record of the idempotency table, which bounds the total size and
// removes the record when it expires. The session's next command brings it back into memory.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "kv/state/idempotency.h"

namespace decree::store {

struct SpilledSession {
  std::uint64_t acked_below = 0;
  std::vector<std::pair<std::uint64_t, std::string>> results;  // sequence, and its row's value
  DECREE_FIELDS(acked_below, results)
};

class SpilledSessions {
 public:
  // `idle_ms` is the time after which an unused implicit session expires.
  SpilledSessions(IdempotencyTable& records, WallMs idle_ms)
      : records_(&records), idle_ms_(idle_ms) {}

  Status Load(const RowView& view);

  bool HasRoom() const { return records_->HasRoomToSpare(); }
  void Put(const SessionRef& session, WallMs used_ms, const SpilledSession& state, RowWriter& rows);
  // Removes and returns the session, if it is here and has not expired.
  Result<std::optional<SpilledSession>> Take(const SessionRef& session, WallMs now,
                                             RowWriter& rows);
  // False if Take would find nothing. It reads no row, so new sessions cost no lookup.
  bool MayHold(const SessionRef& session) const;
  // No session that was issued after this time has expired here.
  WallMs ExpiredThrough(WallMs now) const;

  static std::string RowKey(const SessionRef& session);

 private:
  IdempotencyTable* records_;
  WallMs idle_ms_;
  WallMs latest_issue_ms_ = 0;  // of all sessions that were ever spilled
};

}  // namespace decree::store

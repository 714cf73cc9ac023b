// Sessions: exactly-once execution of a client's commands. A session
// remembers the results of commands whose answers the client has not acknowledged; a repeated
// command gets its first result. Checked at apply, where duplicates in flight at the same time are
// seen too. All decisions depend on the log alone: replicated time, slots and the commands
// themselves.
//
// The table in memory mirrors the rows "s" and "r" (kv_rows.h), without the results themselves: a
// put costs no read for its session, and one small row for its result.
#pragma once

#include <boost/container/flat_map.hpp>
#include <boost/container/flat_set.hpp>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "decree/result.h"
#include "kv/api/command.h"
#include "kv/base/flat_map.h"
#include "kv/engine/row_writer.h"
#include "kv/state/idempotency.h"
#include "kv/state/kv_rows.h"
#include "kv/state/spilled_sessions.h"

namespace decree::store {

struct SessionLimits {
  std::size_t sessions = 10'000;                  // of a shard
  std::uint64_t bytes = std::uint64_t{16} << 20;  // of a shard
  std::size_t results = 4'096;                    // unacknowledged, of one session
  WallMs idle_ms = 10 * 60 * 1000;                // replicated time without a command
  std::size_t expiries_per_slot = 64;             // bounds the work of one batch
  IdempotencyLimits idempotency;                  // what outlives every session
  // All limits of a shard, also those of its history, double with each level that it is shallower
  // than this (shard_quotas.h).
  Depth unscaled_depth = 6;

  // A client uses an implicit session for up to `idle_ms`, and may then repeat a write for an hour.
  WallMs implicit_idle_ms() const { return 7 * idle_ms; }
};

// When a command is applied.
struct ApplyMoment {
  Slot slot;
  WallMs time_ms = 0;
  std::int64_t clock_offset_ms = 0;
  bool opens_implicit_sessions = false;  // kv/api/implicit_session.h
  bool spills_sessions = false;          // spilled_sessions.h
};

// By client. None: the session has ended.
using SessionHeaders = FlatMap<std::uint64_t, std::optional<SessionHeader>>;

class SessionTable {
 public:
  SessionTable(SessionLimits limits, IdempotencyTable& answers)
      : SessionTable(limits, SpilledSessions(answers, limits.implicit_idle_ms())) {}

  // Rebuilds the table from rows: after start-up, a snapshot, or a batch that could not be written.
  Status Load(const RowView& view);
  void SetLimits(std::size_t sessions, std::uint64_t bytes) {
    limits_.sessions = sessions;
    limits_.bytes = bytes;
  }

  // kOpenSession: opening an open one is fine and counts as use.
  Result<CommandResult> Open(std::uint64_t client, ApplyMoment moment, RowWriter& rows);
  // What becomes of a command: a result means "answer this, do not execute"; none means "execute,
  // then Remember". Drops results that the client acknowledged. A repeat is kImpossible if its
  // hash differs from the one that was remembered, unless either is 0.
  Result<std::optional<CommandResult>> Admit(const SessionRef& session, ApplyMoment moment,
                                             RowWriter& rows, std::uint64_t request_hash = 0);
  // Keeps the result of a command that Admit let through. Evicts least recently used sessions over
  // the limits.
  Status Remember(const SessionRef& session, const CommandResult& result, ApplyMoment moment,
                  RowWriter& rows, std::uint64_t request_hash = 0);
  // The keys of the rows that Admit would probably read to bring a session into memory.
  std::vector<std::string> RowsToAdmit(const SessionRef& session) const;
  // Ends sessions that were idle too long, a bounded number of them: the rest count as unknown
  // already.
  void ExpireIdle(WallMs now, RowWriter& rows);
  // Adds the headers of the sessions used since the last call.
  void TakeHeaders(SessionHeaders& headers);

  std::size_t count() const { return sessions_.size(); }
  std::uint64_t bytes() const { return bytes_; }
  WallMs NextExpiry() const;  // 0: there is no session
  // Of a usage, the part that is due to the last `idle_ms`, if sessions were used at an even rate.
  // Older implicit sessions stay only while there is room, so they are no reason for an alarm.
  std::uint64_t RecentPart(std::uint64_t usage, WallMs now) const;

 private:
  struct Session {
    SessionHeader header;
    boost::container::flat_map<std::uint64_t, std::uint64_t> results;  // sequence -> its bytes
  };
  using Sessions = std::unordered_map<std::uint64_t, Session>;
  using UseOrder = std::set<std::pair<Slot, std::uint64_t>>;  // (last used, client), oldest first

  SessionTable(SessionLimits limits, SpilledSessions spilled)
      : limits_(limits), spilled_(spilled) {}

  Status LoadResults(const RowView& view);
  Status LoadForgotten(const RowView& view);
  UseOrder& OrderOf(const SessionHeader& header);
  Sessions::iterator Add(std::uint64_t client, const SessionHeader& header);
  void AddResult(Sessions::iterator at, std::uint64_t sequence, std::string row, RowWriter& rows);
  Status RestoreOrOpen(const SessionRef& session, ApplyMoment moment, RowWriter& rows);
  WallMs ForgottenThrough(WallMs now) const;
  bool MayOpenImplicitly(const SessionRef& session, ApplyMoment moment) const;
  CommandResult Refusal(const SessionRef& session, ApplyMoment moment, std::string detail) const;
  WallMs ExpiryOf(const Session& session) const;
  bool Idle(const Session& session, WallMs now) const;
  void Touch(Sessions::iterator at, ApplyMoment moment);
  void DropResultsBelow(Sessions::iterator at, std::uint64_t sequence, RowWriter& rows);
  void End(Sessions::iterator at, RowWriter& rows);
  void Remove(Sessions::iterator at, RowWriter& rows);
  bool MaySpill(const Session& session, ApplyMoment moment) const;
  Status Spill(Sessions::iterator at, RowWriter& rows);
  Status EvictOverLimits(ApplyMoment moment, RowWriter& rows, std::uint64_t admitting = 0);

  SessionLimits limits_;
  SpilledSessions spilled_;
  Sessions sessions_;
  UseOrder explicit_by_use_;
  UseOrder implicit_by_use_;
  WallMs forgotten_through_ms_ = 0;  // the latest issue time of an implicit session that has ended
  std::uint64_t bytes_ = 0;
  boost::container::flat_set<std::uint64_t> touched_;  // clients whose header row is behind
};

}  // namespace decree::store

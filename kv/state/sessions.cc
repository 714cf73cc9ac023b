#include "kv/state/sessions.h"

#include <algorithm>
#include <memory>

#include "kv/api/implicit_session.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::store {
namespace {

// What a session and a result count against the byte limit besides the result itself: their keys
// and headers. Fixed numbers, so that every replica counts alike.
constexpr std::uint64_t kSessionBytes = 64;
constexpr std::uint64_t kResultBytes = 32;
// Above every result of format level 1, which has no values.
constexpr std::uint64_t kLargeResultBytes = std::uint64_t{64} << 10;
// Once it is forgotten, a session from the future keeps out all that are issued before that time.
constexpr WallMs kMaxIssueTimeLeadMs = 60'000;
// A spilled session is one row. This holds any result that an idempotency key could have.
constexpr std::uint64_t kMaxSpilledBytes = 2 * kLargeResultBytes;

Result<std::string> ReadResultRow(std::uint64_t client, std::uint64_t sequence,
                                  const RowWriter& rows) {
  StoredRow row = rows.Get(ResultKey(client, sequence));
  if (!row) return row.error();
  if (!*row) return Error(Errc::kCorruption, "the result of a session's command is missing");
  return std::move(**row);
}

// Begins a result row that has a request hash. No CommandResult begins with it.
constexpr std::uint64_t kHashedResultMark = 127;
static_assert(static_cast<std::uint64_t>(kMaxErrc) < kHashedResultMark);

struct HashedResult {
  std::uint64_t mark = kHashedResultMark;
  std::uint64_t request_hash = 0;
  CommandResult result;
  DECREE_FIELDS(mark, request_hash, result)
};

std::string EncodeResultRow(const CommandResult& result, std::uint64_t request_hash) {
  std::string row = request_hash == 0 ? "" : Encode(std::pair(kHashedResultMark, request_hash));
  AppendEncoded(row, result);
  return row;
}

Result<HashedResult> DecodeResultRow(std::string_view row) {
  if (row.starts_with(static_cast<char>(kHashedResultMark))) return Decode<HashedResult>(row);
  Result<CommandResult> result = Decode<CommandResult>(row);
  if (!result) return result.error();
  return HashedResult{.result = *std::move(result)};
}

}  // namespace

Status SessionTable::Load(const RowView& view) {
  *this = SessionTable(limits_, spilled_);
  const std::unique_ptr<RowCursor> cursor = view.NewPrefixCursor({"s"});
  for (cursor->Seek("s"); cursor->Valid() && cursor->key().starts_with('s'); cursor->Next()) {
    const Result<std::uint64_t> client = ParseSessionKey(cursor->key());
    if (!client) return client.error();
    Result<SessionHeader> header = Decode<SessionHeader>(cursor->value());
    if (!header) return header.error();
    Add(*client, *header);
  }
  if (!cursor->status()) return cursor->status();
  if (Status loaded = LoadForgotten(view); !loaded) return loaded;
  if (Status loaded = spilled_.Load(view); !loaded) return loaded;
  return LoadResults(view);
}

Status SessionTable::LoadForgotten(const RowView& view) {
  const Result<std::optional<std::string>> row = view.Get(kForgottenSessionsKey);
  if (!row) return row.error();
  if (!*row) return {};
  const Result<WallMs> issued_ms = Decode<WallMs>(**row);
  if (!issued_ms) return issued_ms.error();
  forgotten_through_ms_ = *issued_ms;
  return {};
}

Status SessionTable::LoadResults(const RowView& view) {
  const std::unique_ptr<RowCursor> cursor = view.NewPrefixCursor({"r"});
  for (cursor->Seek("r"); cursor->Valid() && cursor->key().starts_with('r'); cursor->Next()) {
    const auto id = ParseResultKey(cursor->key());
    if (!id) return id.error();
    const auto at = sessions_.find(id->first);
    if (at == sessions_.end()) return Error(Errc::kCorruption, "a stored result has no session");
    const std::uint64_t bytes = kResultBytes + cursor->value().size();
    at->second.results.emplace(id->second, bytes);
    bytes_ += bytes;
  }
  return cursor->status();
}

Result<CommandResult> SessionTable::Open(std::uint64_t client, ApplyMoment moment,
                                         RowWriter& rows) {
  if (client == 0) return FailedResult(Errc::kInvalidArgument, "a session needs a client id");
  auto at = sessions_.find(client);
  if (at != sessions_.end() && Idle(at->second, moment.time_ms)) {
    End(at, rows);
    at = sessions_.end();
  }
  if (at == sessions_.end()) at = Add(client, {.opened = moment.slot, .used = moment.slot});
  if (at->second.header.opened != moment.slot) SOMETIMES(session_opened_again);
  Touch(at, moment);
  CommandResult result;
  result.version = at->second.header.opened.value;
  if (const Status evicted = EvictOverLimits(moment, rows); !evicted) return evicted.error();
  return result;
}

SessionTable::UseOrder& SessionTable::OrderOf(const SessionHeader& header) {
  return IsImplicit(header.opened.value) ? implicit_by_use_ : explicit_by_use_;
}

SessionTable::Sessions::iterator SessionTable::Add(std::uint64_t client,
                                                   const SessionHeader& header) {
  const auto [at, added] = sessions_.emplace(client, Session{header, {}});
  DECREE_CHECK(added);
  OrderOf(header).emplace(header.used, client);
  bytes_ += kSessionBytes;
  return at;
}

void SessionTable::AddResult(Sessions::iterator at, std::uint64_t sequence, std::string row,
                             RowWriter& rows) {
  const std::uint64_t bytes = kResultBytes + row.size();
  DECREE_CHECK(at->second.results.emplace(sequence, bytes).second);
  bytes_ += bytes;
  rows.PutFresh(ResultKey(at->first, sequence), row);
}

// A spilled session returns in a slot of any format, because a new leader may not know the level.
Status SessionTable::RestoreOrOpen(const SessionRef& session, ApplyMoment moment,
                                   RowWriter& rows) {
  Result<std::optional<SpilledSession>> spilled = spilled_.Take(session, moment.time_ms, rows);
  if (!spilled) return spilled.error();
  if (!*spilled && !MayOpenImplicitly(session, moment)) return {};
  SOMETIMES(implicit_session_opened);
  SpilledSession state = std::move(*spilled).value_or(SpilledSession());
  const auto at = Add(session.client, {Slot{session.opened}, state.acked_below, moment.slot});
  for (auto& [sequence, row] : state.results) AddResult(at, sequence, std::move(row), rows);
  Touch(at, moment);
  return EvictOverLimits(moment, rows, session.client);
}

std::vector<std::string> SessionTable::RowsToAdmit(const SessionRef& session) const {
  std::vector<std::string> keys;
  if (!IsImplicit(session.opened) || sessions_.contains(session.client)) return keys;
  if (spilled_.MayHold(session)) keys.push_back(SpilledSessions::RowKey(session));
  if (sessions_.size() < limits_.sessions || implicit_by_use_.empty()) return keys;
  // The results of a session are neighbours, so reading one loads the others too.
  const auto& [client, oldest] = *sessions_.find(implicit_by_use_.begin()->second);
  if (!oldest.results.empty()) keys.push_back(ResultKey(client, oldest.results.begin()->first));
  return keys;
}

WallMs SessionTable::ForgottenThrough(WallMs now) const {
  return std::max(forgotten_through_ms_, spilled_.ExpiredThrough(now));
}

bool SessionTable::MayOpenImplicitly(const SessionRef& session, ApplyMoment moment) const {
  if (!moment.opens_implicit_sessions || !IsImplicit(session.opened)) return false;
  const WallMs issued_ms = IssueTimeOf(session.opened);
  if (issued_ms <= ForgottenThrough(moment.time_ms) && !DECREE_BUG(FORGOTTEN_SESSION_REOPENED)) {
    SOMETIMES(implicit_session_too_old);
    return false;
  }
  // After a clock was set back, other shards may ask for issue times from before the correction.
  const WallMs now = std::max(moment.time_ms, ToWallTime(moment.time_ms, moment.clock_offset_ms));
  return issued_ms <= std::max(now + kMaxIssueTimeLeadMs, ForgottenThrough(moment.time_ms) + 1);
}

CommandResult SessionTable::Refusal(const SessionRef& session, ApplyMoment moment,
                                    std::string detail) const {
  const WallMs acceptable_ms = std::max(ToWallTime(moment.time_ms, moment.clock_offset_ms),
                                        ForgottenThrough(moment.time_ms) + 1);
  const bool implicit = moment.opens_implicit_sessions && IsImplicit(session.opened);
  return FailedResult(Errc::kSessionExpired, std::move(detail), implicit ? acceptable_ms : 0);
}

Result<std::optional<CommandResult>> SessionTable::Admit(const SessionRef& session,
                                                         ApplyMoment moment, RowWriter& rows,
                                                         std::uint64_t request_hash) {
  auto at = sessions_.find(session.client);
  if (at == sessions_.end()) {
    if (const Status added = RestoreOrOpen(session, moment, rows); !added) return added.error();
    at = sessions_.find(session.client);
  }
  if (at == sessions_.end() || Idle(at->second, moment.time_ms) ||
      (session.opened != 0 && session.opened != at->second.header.opened.value)) {
    SOMETIMES(session_unknown_at_apply);
    return Refusal(session, moment, "the session is unknown to this shard");
  }
  Touch(at, moment);
  DropResultsBelow(at, session.acked_below, rows);
  if (session.sequence < at->second.header.acked_below) {
    // The client has this answer already: a late duplicate, whose result is gone.
    SOMETIMES(session_stale_duplicate);
    return Refusal(session, moment, "the sequence was acknowledged already");
  }
  if (!at->second.results.contains(session.sequence)) return std::optional<CommandResult>();
  SOMETIMES(session_duplicate_answered);
  if (DECREE_BUG(RETRY_ANSWERED_FRESH)) {
    return FailedResult(Errc::kPreconditionFailed, "the condition does not hold");
  }
  const Result<std::string> row = ReadResultRow(session.client, session.sequence, rows);
  if (!row) return row.error();
  Result<HashedResult> first = DecodeResultRow(*row);
  if (!first) return first.error();
  if (request_hash != 0 && first->request_hash != 0 && request_hash != first->request_hash &&
      !DECREE_BUG(REUSED_SEQUENCE_ANSWERED)) {
    return FailedResult(Errc::kImpossible, "the sequence number was used for another request");
  }
  return std::optional(std::move(first->result));
}

Status SessionTable::Remember(const SessionRef& session, const CommandResult& result,
                              ApplyMoment moment, RowWriter& rows, std::uint64_t request_hash) {
  const auto at = sessions_.find(session.client);
  DECREE_CHECK(at != sessions_.end());
  std::string row = EncodeResultRow(result, request_hash);
  const std::uint64_t bytes = kResultBytes + row.size();
  AddResult(at, session.sequence, std::move(row), rows);
  if (at->second.results.size() > limits_.results) {
    // A client that never acknowledges: its oldest results go, and those sequences with them.
    DropResultsBelow(at, at->second.results.begin()->first + 1, rows);
  }
  // A few results with large values must not evict the sessions of all other clients.
  if (bytes > kLargeResultBytes && bytes_ > limits_.bytes) End(at, rows);
  return EvictOverLimits(moment, rows);
}

void SessionTable::ExpireIdle(WallMs now, RowWriter& rows) {
  for (const UseOrder* order : {&explicit_by_use_, &implicit_by_use_}) {
    for (std::size_t i = 0; i < limits_.expiries_per_slot && !order->empty(); ++i) {
      const auto at = sessions_.find(order->begin()->second);
      DECREE_CHECK(at != sessions_.end());
      if (!Idle(at->second, now)) break;
      SOMETIMES(session_expired_idle);
      End(at, rows);
    }
  }
}

void SessionTable::TakeHeaders(SessionHeaders& headers) {
  for (const std::uint64_t client : touched_) {
    const auto at = sessions_.find(client);
    headers[client] = at == sessions_.end() ? std::nullopt : std::optional(at->second.header);
  }
  touched_.clear();
}

WallMs SessionTable::NextExpiry() const {
  WallMs next = kNoExpiry;
  for (const UseOrder* order : {&explicit_by_use_, &implicit_by_use_}) {
    if (!order->empty()) next = std::min(next, ExpiryOf(sessions_.at(order->begin()->second)));
  }
  return next == kNoExpiry ? 0 : next;
}

std::uint64_t SessionTable::RecentPart(std::uint64_t usage, WallMs now) const {
  if (implicit_by_use_.empty()) return usage;
  const WallMs oldest_ms = sessions_.at(implicit_by_use_.begin()->second).header.used_ms;
  return now <= oldest_ms + limits_.idle_ms ? usage : usage * limits_.idle_ms / (now - oldest_ms);
}

WallMs SessionTable::ExpiryOf(const Session& session) const {
  const bool implicit = IsImplicit(session.header.opened.value);
  return session.header.used_ms + (implicit ? limits_.implicit_idle_ms() : limits_.idle_ms);
}

bool SessionTable::Idle(const Session& session, WallMs now) const {
  return ExpiryOf(session) <= now;
}

void SessionTable::Touch(Sessions::iterator at, ApplyMoment moment) {
  SessionHeader& header = at->second.header;
  touched_.insert(at->first);
  if (header.used != moment.slot) {
    UseOrder& order = OrderOf(header);
    auto place = order.extract({header.used, at->first});
    place.value().first = moment.slot;
    order.insert(order.end(), std::move(place));
  }
  header.used = moment.slot;
  header.used_ms = moment.time_ms;
}

void SessionTable::DropResultsBelow(Sessions::iterator at, std::uint64_t sequence,
                                    RowWriter& rows) {
  auto& results = at->second.results;
  auto kept = results.begin();
  for (; kept != results.end() && kept->first < sequence; ++kept) {
    SOMETIMES(session_result_acknowledged);
    bytes_ -= kept->second;
    rows.Delete(ResultKey(at->first, kept->first));
  }
  results.erase(results.begin(), kept);
  std::uint64_t& acked_below = at->second.header.acked_below;
  acked_below = std::max(acked_below, sequence);
}

void SessionTable::End(Sessions::iterator at, RowWriter& rows) {
  const std::uint64_t opened = at->second.header.opened.value;
  Remove(at, rows);
  if (IsImplicit(opened) && IssueTimeOf(opened) > forgotten_through_ms_) {
    forgotten_through_ms_ = IssueTimeOf(opened);
    rows.Put(kForgottenSessionsKey, Encode(forgotten_through_ms_));
  }
}

void SessionTable::Remove(Sessions::iterator at, RowWriter& rows) {
  for (const auto& [sequence, bytes] : at->second.results) {
    bytes_ -= bytes;
    rows.Delete(ResultKey(at->first, sequence));
  }
  bytes_ -= kSessionBytes;
  const SessionHeader& header = at->second.header;
  OrderOf(header).erase({header.used, at->first});
  touched_.insert(at->first);
  sessions_.erase(at);
}

bool SessionTable::MaySpill(const Session& session, ApplyMoment moment) const {
  if (!moment.spills_sessions || !spilled_.HasRoom() || Idle(session, moment.time_ms)) return false;
  std::uint64_t total = 0;
  for (const auto& [sequence, bytes] : session.results) total += bytes;
  return total <= kMaxSpilledBytes;
}

Status SessionTable::Spill(Sessions::iterator at, RowWriter& rows) {
  const SessionHeader& header = at->second.header;
  SpilledSession state{header.acked_below};
  for (const auto& [sequence, bytes] : at->second.results) {
    Result<std::string> row = ReadResultRow(at->first, sequence, rows);
    if (!row) return row.error();
    state.results.emplace_back(sequence, *std::move(row));
  }
  spilled_.Put({.client = at->first, .opened = header.opened.value}, header.used_ms, state, rows);
  Remove(at, rows);
  return {};
}

// A client sends a refused command again in a new session, so no copy of it may run later. A
// session is therefore not spilled if it is idle, or if it is the one whose command is being
// admitted.
Status SessionTable::EvictOverLimits(ApplyMoment moment, RowWriter& rows,
                                     std::uint64_t admitting) {
  while (sessions_.size() > limits_.sessions || bytes_ > limits_.bytes) {
    SOMETIMES(session_evicted_over_limit);
    const bool implicit =
        explicit_by_use_.empty() ||
        (!implicit_by_use_.empty() && *implicit_by_use_.begin() < *explicit_by_use_.begin());
    const auto at =
        sessions_.find((implicit ? implicit_by_use_ : explicit_by_use_).begin()->second);
    if (!implicit || at->first == admitting || !MaySpill(at->second, moment)) {
      End(at, rows);
    } else if (Status spilled = Spill(at, rows); !spilled) {
      return spilled;
    }
  }
  return {};
}

}  // namespace decree::store

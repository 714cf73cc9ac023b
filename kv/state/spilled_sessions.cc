#include "kv/state/spilled_sessions.h"

#include <algorithm>

#include "kv/api/implicit_session.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::store {
namespace {

// The other names of the table are hashes, so they do not collide with these.
OnceToken SpilledName(const SessionRef& session) { return {session.opened, session.client}; }

}  // namespace

Status SpilledSessions::Load(const RowView& view) {
  const StoredRow row = view.Get(kSpilledSessionsKey);
  if (!row) return row.error();
  const Result<WallMs> issued_ms = *row ? Decode<WallMs>(**row) : WallMs{0};
  if (!issued_ms) return issued_ms.error();
  latest_issue_ms_ = *issued_ms;
  return {};
}

void SpilledSessions::Put(const SessionRef& session, WallMs used_ms, const SpilledSession& state,
                          RowWriter& rows) {
  DECREE_CHECK(IsImplicit(session.opened));
  SOMETIMES(session_spilled);
  const WallMs issued_ms = IssueTimeOf(session.opened);
  // An issue time can lie ahead of the shard's time, and ExpiredThrough counts from it.
  records_->Keep(SpilledName(session), {.detail = Encode(state)},
                 std::max(used_ms, issued_ms) + idle_ms_, rows);
  if (issued_ms <= latest_issue_ms_) return;
  latest_issue_ms_ = issued_ms;
  rows.Put(kSpilledSessionsKey, Encode(latest_issue_ms_));
}

Result<std::optional<SpilledSession>> SpilledSessions::Take(const SessionRef& session, WallMs now,
                                                            RowWriter& rows) {
  if (!MayHold(session)) return std::optional<SpilledSession>();
  const auto record = records_->Take(SpilledName(session), now, rows);
  if (!record) return record.error();
  if (!*record) return std::optional<SpilledSession>();
  // A native client chooses the names of its records, so another content is no sign of damage.
  Result<SpilledSession> state = Decode<SpilledSession>((*record)->detail);
  if (!state) return std::optional<SpilledSession>();
  SOMETIMES(spilled_session_restored);
  if (DECREE_BUG(SPILLED_SESSION_RETURNS_EMPTY)) *state = {};
  return std::optional(*std::move(state));
}

bool SpilledSessions::MayHold(const SessionRef& session) const {
  return latest_issue_ms_ != 0 && IsImplicit(session.opened) &&
         IssueTimeOf(session.opened) <= latest_issue_ms_;
}

WallMs SpilledSessions::ExpiredThrough(WallMs now) const {
  return std::min(latest_issue_ms_, now - std::min(now, idle_ms_));
}

std::string SpilledSessions::RowKey(const SessionRef& session) {
  return OnceKey(SpilledName(session));
}

}  // namespace decree::store

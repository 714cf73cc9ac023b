// Sessions, one a pool: opened before the first write, replaced under a new client id when the
// shard has forgotten it or a waiting write blocks its window. A write keeps its session and
// sequence through all its attempts: a duplicate of a refused one may still arrive.
#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/mark.h"
#include "kv/routing/caller_impl.h"

namespace decree {
namespace {

constexpr Duration kOpenPatience = 2s;  // then it starts anew, if anybody still waits

std::uint64_t DrawClientId(Executor& executor) {
  std::uint64_t id = 0;
  while (id == 0) id = executor.RandomWord();
  return id;
}

}  // namespace

void SessionPool::ReplaceBlockedSession() {
  if (!session || !session->Usable() || !session->sequences.IsBlockedByOldest()) return;
  std::erase_if(spares, [](const auto& spare) { return spare->lost; });
  const auto free =
      std::ranges::find_if(spares, [](const auto& spare) { return spare->sequences.HasRoom(); });
  if (free != spares.end()) return std::swap(session, *free);
  if (spares.size() < kMaxSpareSessions) spares.push_back(std::exchange(session, nullptr));
}

bool Caller::Impl::BindSession(CallerOp& op) {
  SessionPool& pool = session_pools[op.session_pool()];
  pool.ReplaceBlockedSession();
  const bool usable = pool.session && pool.session->Usable();
  if (usable && pool.session->sequences.HasRoom()) {
    op.session = pool.session;
    op.sequence = op.session->sequences.Begin();
    op.bound_in = op.session_pool();
    return true;
  }
  op.phase = CallerPhase::kNeedsSession;
  SetAlarm(op, kNever);
  pool.waiting.insert(op.id);
  if (!usable) OpenSession(op.session_pool());
  return false;
}

void Caller::Impl::OpenSession(SessionPoolId id) {
  SessionPool& pool = session_pools[id];
  if (pool.opening || closed) return;
  if (!pool.session || pool.session->lost) {
    // A session that was lost is never opened again: a late duplicate of its commands could run.
    // A child has inherited its parent's sessions, so it needs another id too.
    const bool first = !id.crosses_shards && !pool.session && pool.spares.empty() &&
                       options.client_id != 0 && id.shard.value < ranges->roots();
    pool.session = std::make_shared<CallerSession>();
    pool.session->client = first ? options.client_id : DrawClientId(executor);
  }
  pool.opening = true;
  CallerOp& op = ops[++last_id];
  op.id = last_id;
  op.opens_session = true;
  op.operation.shard = id.shard;
  op.crosses_shards = id.crosses_shards;
  op.session = pool.session;
  op.deadline = executor.Now() + kOpenPatience;
  if (const CallerOp* first = pool.waiting.empty() ? nullptr : Find(*pool.waiting.begin())) {
    op.operation.timeout = first->operation.timeout;  // for AttemptTimeout
  }
  // Sessions that get lost as soon as they are open: slow down.
  if (pool.reopened > 1) {
    op.pauses = pool.reopened;
    return Pause(op);
  }
  Advance(op);
}

// Called when the opening operation has ended, after it left `ops`.
void Caller::Impl::OnOpened(SessionPoolId id, const OperationResult& result) {
  SessionPool& pool = session_pools[id];
  pool.opening = false;
  if (result.code == Errc::kOk) {
    pool.session->open = true;
    pool.session->opened = result.command.version;
    pool.refusal.clear();
    return;
  }
  SOMETIMES(caller_session_not_opened);
  const bool silent = result.code == Errc::kOutcomeUnknown && result.detail.empty();
  pool.refusal = silent ? "timed out opening a session" : CauseOf({result.code, result.detail});
  if (pool.waiting.empty()) return;
  if (!IsFinal(result.code)) return OpenSession(id);
  for (const std::uint64_t waiter : std::set<std::uint64_t>(pool.waiting)) {
    if (CallerOp* op = Find(waiter)) Fail(*op, Error(result.code, result.detail));
  }
}

// The shard does not know the session: this attempt was not executed. If no other attempt may have
// been, the write goes again under a new session; else nobody can say.
void Caller::Impl::OnSessionLost(CallerOp& op) {
  SOMETIMES(caller_session_lost);
  op.session->lost = true;
  if (op.opens_session) return Pause(op);  // no answer a correct node gives
  if (op.unanswered > 0 && !DECREE_BUG_RETRIED_IN_A_NEW_SESSION) {
    SOMETIMES(caller_outcome_lost_with_its_session);
    return Fail(op, Error(Errc::kOutcomeUnknown, "the session expired before a response arrived"));
  }
  SessionPool& pool = session_pools[op.bound_in];
  if (pool.session == op.session) ++pool.reopened;
  ReleaseSequence(op);
  op.quick = 0;
  Advance(op);
}

void Caller::Impl::ReleaseSequence(CallerOp& op) {
  if (op.phase == CallerPhase::kNeedsSession) session_pools[op.session_pool()].waiting.erase(op.id);
  if (op.sequence == 0) return;
  std::exchange(op.session, nullptr)->sequences.End(std::exchange(op.sequence, 0));
}

void Caller::Impl::PumpWaiting(SessionPoolId id) {
  const auto at = session_pools.find(id);
  if (at == session_pools.end()) return;
  SessionPool& pool = at->second;
  while (!closed && !pool.waiting.empty()) {
    pool.ReplaceBlockedSession();
    if (!pool.session) return OpenSession(id);
    if (!pool.session->Usable() || !pool.session->sequences.HasRoom()) return;
    const std::uint64_t waiter = *pool.waiting.begin();
    pool.waiting.erase(pool.waiting.begin());
    if (CallerOp* op = Find(waiter)) Advance(*op);
  }
}

}  // namespace decree

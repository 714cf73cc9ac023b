#include "server/node/write/revocation_queue.h"

#include <utility>

#include "kv/api/payload.h"
#include "kv/base/bug.h"
#include "kv/base/mark.h"
#include "server/node/context/write_set.h"

namespace decree::node {

bool RevocationQueue::RevokeKeys(const CommandView& command) {
  const Instant now = context_.Now();
  if (!ChangesOnlyNamedKeys(command.kind)) return holders_.Recall(now);
  if (command.kind == CommandKind::kTransactionStep && DECREE_BUG(PREPARE_IGNORES_CACHES)) {
    return true;
  }
  bool free = true;
  VisitKeys(command, [&](const KeyAccess& access) {
    if (access.writes && !holders_.Revoke(CacheHashOf(access.key), now)) free = false;
  });
  return free;
}

// As one that waits for a lock, it gives its admission back, so that it keeps no other write out.
void RevocationQueue::Add(PendingWrite&& write) {
  if (context_.closed()) return write.reply.Send(ClosingAnswer(Errc::kUnavailable));
  if (write.reply.observer != nullptr && !write.reply.observer->OnLockWait(write.reply)) {
    return write.reply.Send(context_.Busy("too many writes are waiting for caches; retry later"));
  }
  SOMETIMES(write_waits_for_a_cache);
  ++context_.env().times().cache_waits;
  std::vector<KeyHash> keys;
  VisitKeys(*write.command, [&keys](const KeyAccess& access) {
    if (access.writes) keys.push_back(CacheHashOf(access.key));
  });
  write.uncached = holders_.KeepUncached(std::move(keys));
  waiting_.push_back(std::move(write));
}

std::vector<PendingWrite> RevocationQueue::TakeUnblocked() {
  std::vector<PendingWrite> unblocked;
  for (PendingWrite& write : std::exchange(waiting_, {})) {
    (Revoke(*write.command) ? unblocked : waiting_).push_back(std::move(write));
  }
  return unblocked;
}

void RevocationQueue::Refuse(const RpcResponse& answer) {
  for (const PendingWrite& write : std::exchange(waiting_, {})) write.reply.Send(answer);
}

}  // namespace decree::node

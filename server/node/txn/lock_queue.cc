#include "server/node/txn/lock_queue.h"

#include <algorithm>
#include <string>
#include <variant>
#include <vector>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/frame.h"
#include "kv/base/mark.h"
#include "kv/txn/wait_order.h"

namespace decree::node {
namespace {

// Below CallerOptions::attempt_timeout, so that a caller does not take a wait for a dead node.
constexpr Duration kMaxLockWait = 500ms;
// Most holders are about to commit. Waiting this long before wounding one spares it an abort.
constexpr Duration kWoundAfter = 20ms;
constexpr Duration kAgeKeptFor = 1s;
constexpr std::size_t kMaxLockWaiters = 4096;

std::uint64_t HashOf(const txn::AccessSet& access) {
  std::string bytes;
  Writer writer(bytes);
  for (const txn::AccessSet::Key& key : access.keys) writer.Sized(key.key);
  for (const txn::ScanRange& range : access.ranges) writer.Raw(range.prefix + range.start);
  return Hash64(bytes);
}

std::optional<txn::Step> StepOf(const CommandView& command) {
  if (command.kind != CommandKind::kTransactionStep || command.ops.empty()) return std::nullopt;
  Result<txn::Step> step = Decode<txn::Step>(command.value);
  return step ? std::optional(*std::move(step)) : std::nullopt;
}

const txn::Prepare* PrepareIn(const std::optional<txn::Step>& step) {
  return step ? std::get_if<txn::Prepare>(&*step) : nullptr;
}

}  // namespace

void LockQueue::Waiter::Refuse(const RpcResponse& answer) const {
  if (write) write->reply.Send(answer);
  if (read) read_reply(answer);
}

bool LockQueue::Waiter::MayWait() {
  if (!write || write->reply.observer == nullptr) return true;
  return write->reply.observer->OnLockWait(write->reply);
}

void LockQueue::Write(PendingWrite&& write) {
  if (idle() || replica_.role() != consensus::Role::kLeader) return writes_.Write(std::move(write));
  const bool blocked = kv_.transactions().locks().Blocks(*write.command, kv_.facts().time_ms);
  // A prepare must not take a lock for which an older request is waiting.
  const bool overtakes = !waiters_.empty() && PrepareIn(StepOf(*write.command)) != nullptr;
  blocked || overtakes ? Retry(std::move(write)) : writes_.Write(std::move(write));
}

void LockQueue::Retry(PendingWrite&& write) {
  SOMETIMES(write_waits_for_a_lock);
  const Duration max_wait = std::min(kMaxLockWait, MaxWaitWithin(write.reply.timeout));
  Waiter waiter{.arrived = write.reply.arrived, .expires = write.reply.arrived + max_wait};
  waiter.access = txn::AccessSetOf(*write.command);
  txn::Age age;
  const std::optional<txn::Step> step = StepOf(*write.command);
  if (const txn::Prepare* prepare = PrepareIn(step)) {
    age = prepare->attempt.age;
    waiter.prepare = prepare->attempt.id;
    std::erase_if(waiters_, [&](const auto& entry) {
      return entry.second.prepare == waiter.prepare && !entry.second.waits();
    });
  } else if (const auto* decide = step ? std::get_if<txn::Decide>(&*step) : nullptr) {
    age = decide->attempt.age;
  } else {
    age = AgeOf(waiter);
  }
  waiter.write = std::move(write);
  Add(age, std::move(waiter));
}

bool LockQueue::BlocksRead(const txn::AccessSet& access) const {
  if (DECREE_BUG(READ_IGNORES_LOCKS)) return false;
  return !kv_.transactions().locks().Blockers(access, kv_.facts().time_ms).empty();
}

void LockQueue::WaitToRead(txn::AccessSet access, Duration timeout,
                           std::function<void(RpcReply&&)> read, RpcReply&& reply) {
  SOMETIMES(read_waits_for_a_lock);
  const Instant now = context_.Now();
  Waiter waiter{.access = std::move(access),
                .arrived = now,
                .expires = now + std::min(kMaxLockWait, MaxWaitWithin(timeout)),
                .read = std::move(read),
                .read_reply = std::move(reply)};
  const txn::Age age = AgeOf(waiter);
  Add(age, std::move(waiter));
}

txn::Age LockQueue::AgeOf(const Waiter& waiter) {
  const Instant now = context_.Now();
  if (!former_ages_.empty()) {
    const auto former = former_ages_.extract(HashOf(waiter.access));
    if (!former.empty() && now < former.mapped().until) return former.mapped().age;
  }
  const HostEnv& env = context_.env();
  const std::int64_t wall_ms = env.cluster_clock().Read(now, env.executor().WallNow()).middle();
  return {AddMs(0, wall_ms - (now - waiter.arrived) / 1ms), 0};
}

std::uint32_t LockQueue::UsagePercent() const {
  return store::Quota{kv_.quotas().scale * kMaxLockWaiters}.Percent(waiters_.size());
}

void LockQueue::Add(txn::Age age, Waiter waiter) {
  DECREE_CHECK(waiter.waits());
  if (context_.closed()) return waiter.Refuse(context_.Refusal());
  if (UsagePercent() >= 100) {
    return waiter.Refuse(context_.Busy("too many requests are waiting for locks; retry later"));
  }
  ++context_.env().times().lock_waits;
  waiters_.emplace(Place{age, ++last_number_}, std::move(waiter));
  loop_.WakeAt(deadline());
  SchedulePass();
}

void LockQueue::OnApplied() {
  if (!waiters_.empty()) SchedulePass();
}

void LockQueue::RunIfDue() {
  if (waiters_.empty() || context_.Now() < next_pass_) return;
  next_pass_ = context_.Now() + kWoundAfter / 2;
  SchedulePass();
}

void LockQueue::SchedulePass() {
  pass_scheduled_ = true;
  loop_.Mark();
}

void LockQueue::Pass() {
  if (!std::exchange(pass_scheduled_, false)) return;
  const Instant now = context_.Now();
  const txn::LockTable& locks = kv_.transactions().locks();
  txn::WaitOrder order(locks, writes_.clock().Time());
  std::vector<Place> proceeding;
  std::vector<Place> locking;
  std::vector<Place> expired;
  for (auto& [place, waiter] : waiters_) {
    if (!waiter.waits()) {
      order.Reserve(waiter.access);
      continue;
    }
    const bool repeats = waiter.prepare && locks.Find(*waiter.prepare) != nullptr;
    const txn::WaitOrder::Verdict verdict =
        repeats ? txn::WaitOrder::Verdict{true, {}}
                : order.Next(waiter.access, place.first, waiter.prepare.has_value());
    if (verdict.proceeds) {
      (waiter.prepare ? locking : proceeding).push_back(place);
      continue;
    }
    if (now >= waiter.expires || !waiter.MayWait()) expired.push_back(place);
    if (now - waiter.arrived < kWoundAfter) continue;
    for (const txn::Attempt& holder : verdict.wounded) {
      SOMETIMES(lock_holder_wounded);
      recovery_.Query(holder);
    }
  }
  // What takes no locks goes first, because it delays no prepare.
  for (const Place& place : proceeding) Proceed(place);
  for (const Place& place : locking) Proceed(place);
  if (!expired.empty()) {
    std::erase_if(former_ages_, [now](const auto& entry) { return entry.second.until <= now; });
  }
  for (const Place& place : expired) Expire(place);
}

// A lock lasts for as long as its transaction's home is down, so a retry alone may never help.
std::string LockQueue::WhyLocked(const txn::AccessSet& access) const {
  const WallMs now = kv_.facts().time_ms;
  for (const txn::Intent* holder : kv_.transactions().locks().Blockers(access, now)) {
    const std::string* failure = recovery_.FailureOf(holder->attempt.home);
    if (failure == nullptr) continue;
    return "a key is locked by a transaction, which waits for shard " +
           ToString(holder->attempt.home) + ": " + *failure;
  }
  return "a key is locked by a transaction; retry later";
}

void LockQueue::Expire(Place place) {
  const auto entry = waiters_.extract(place);
  if (entry.empty()) return;
  const Waiter& waiter = entry.mapped();
  if (!waiter.prepare && former_ages_.size() < kMaxLockWaiters) {
    former_ages_.try_emplace(HashOf(waiter.access),
                             FormerAge{place.first, context_.Now() + kAgeKeptFor});
  }
  RpcResponse refusal = context_.Busy(WhyLocked(waiter.access).c_str());
  refusal.info->cause = RefusalCause::kKeyLocked;
  waiter.Refuse(refusal);
}

// Replies may call back into the host, so the waiter may be gone, or a read's keys locked again.
void LockQueue::Proceed(Place place) {
  const auto found = waiters_.find(place);
  if (found == waiters_.end()) return;
  Waiter& waiter = found->second;
  std::optional<PendingWrite> write = std::exchange(waiter.write, std::nullopt);
  if (!write) {
    if (BlocksRead(waiter.access)) return;
    auto entry = waiters_.extract(found);
    return entry.mapped().read(std::move(entry.mapped().read_reply));
  }
  if (waiter.prepare) {
    // It keeps its place until it is applied, or younger prepares would all be proposed after it.
    auto leave = context_.Guard([this, place] {
      waiters_.erase(place);
      OnApplied();
    });
    write->reply.callback =
        [leave, inner = std::move(write->reply.callback)](RpcResponse response) mutable {
          leave();
          inner(std::move(response));
        };
  } else {
    waiters_.erase(found);
  }
  writes_.Write(*std::move(write));
}

void LockQueue::Refuse(const RpcResponse& answer) {
  for (const auto& [place, waiter] : std::exchange(waiters_, {})) waiter.Refuse(answer);
}

}  // namespace decree::node

#include "tests/sim/workload/lock_load.h"

#include <algorithm>

namespace decree::sim {
namespace {

constexpr const char* kLockKey = "lock";
constexpr milliseconds kLockSafetyMargin{1000};  // the default of LockOptions

}  // namespace

void LockLoad::Step() {
  Random& random = client_.random();
  for (Contender& who : contenders_) {
    if (who.busy) continue;
    if (!Holds(who)) {
      if (random.Chance(0.15)) Acquire(who);
    } else if (who.renewals_left > 0) {
      if (Now() >= who.lease->next_renewal()) Renew(who);
    } else if (random.Chance(0.02)) {
      Release(who);
    }
  }
}

void LockLoad::Write(Contender& who, const Condition& condition,
                     const TransactionClient::Done& done) {
  who.busy = true;
  const Operation put{.kind = OperationKind::kPut,
                      .key = kLockKey,
                      .value = who.value,
                      .condition = condition,
                      .ttl_ms = static_cast<std::uint64_t>(who.ttl.count())};
  const bool acquires = condition.kind == ConditionKind::kAbsent;
  client_.Send(put, [this, &who, acquires, done](const OperationResult& result) {
    if (acquires && result.code == Errc::kOk) {
      ++judged_;
      highest_token_ = std::max(highest_token_, result.command.version);
      CheckHolders();
    }
    const bool slow = result.code == Errc::kOk && client_.random().Chance(0.4);
    const Nanos delay = slow ? client_.world().Between(0, Duration(who.ttl).count() * 2 / 3) : 0;
    client_.After(delay, [&who, done, result] {
      who.busy = false;
      done(result);
    });
  });
}

void LockLoad::Acquire(Contender& who) {
  who.lease.reset();
  who.value = "holder " + std::to_string(client_.NextNumber());
  who.ttl = milliseconds(client_.random().Between(2'000, 6'000));
  who.renewals_left = client_.random().Below(3);
  Write(who, {ConditionKind::kAbsent}, [this, &who, sent = Now()](const OperationResult& result) {
    if (result.code != Errc::kOk) return;
    who.lease.emplace(LockLease::Validity(who.ttl, kLockSafetyMargin), milliseconds(0), sent);
    who.token = result.command.version;
    CheckHolders();
  });
}

void LockLoad::Renew(Contender& who) {
  Write(who, {ConditionKind::kValueIs, 0, who.value},
        [this, &who, sent = Now()](const OperationResult& result) {
          if (result.code == Errc::kPreconditionFailed && Holds(who)) {
            who.lease.reset();
            return client_.world().Fail("the lock's key is gone while its lease is valid");
          }
          if (result.code != Errc::kOk) return who.lease->OnRenewalFailed(Now());
          --who.renewals_left;
          who.lease->OnRenewed(sent, Now());
          CheckHolders();
        });
}

void LockLoad::Release(Contender& who) {
  who.lease.reset();
  client_.Send({.kind = OperationKind::kDelete,
                .key = kLockKey,
                .condition = {ConditionKind::kValueIs, 0, who.value}},
               [](const OperationResult&) {});
}

void LockLoad::CheckHolders() {
  for (const Contender& who : contenders_) {
    if (!Holds(who) || who.token == highest_token_) continue;
    client_.world().Fail("the lock's token " + std::to_string(highest_token_) +
                         " was given out while the lease of token " + std::to_string(who.token) +
                         " is valid");
  }
}

}  // namespace decree::sim

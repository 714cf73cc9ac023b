#include "tests/sim/workload/transaction_client.h"

#include <algorithm>
#include <utility>

#include "kv/routing/key_scan.h"

namespace decree::sim {
namespace {

constexpr double kKeyedBatches = 0.15;
constexpr unsigned kMaxKeyedCalls = 3;
constexpr double kSessionWrites = 0.25;
constexpr unsigned kMaxSessionsPerWrite = 3;
constexpr Nanos kMaxDuplicateDelay = 3 * kSeconds;

bool TakesSession(const Operation& operation) {
  return operation.idempotency_key.empty() &&
         (operation.kind == OperationKind::kPut || operation.kind == OperationKind::kDelete ||
          std::ranges::any_of(operation.ops, Writes, &BatchOp::kind));
}

bool IsFinalAnswer(Errc code) { return code == Errc::kOk || code == Errc::kPreconditionFailed; }

}  // namespace

Operation BatchOf(std::vector<BatchOp> ops) {
  Operation batch;
  batch.kind = OperationKind::kBatch;
  batch.ops = std::move(ops);
  return batch;
}

Operation BatchOfGets(const std::vector<std::string>& keys) {
  Operation batch = BatchOf({});
  for (const std::string& key : keys) batch.ops.push_back({.kind = BatchOpKind::kGet, .key = key});
  return batch;
}

Operation DrawReadOf(const std::vector<std::string>& keys, const std::string& prefix,
                     Random& random) {
  const std::uint64_t kind = random.Below(4);
  if (kind < 2) return BatchOfGets(keys);
  if (kind == 2) return {.kind = OperationKind::kGetMany, .keys = keys};
  return ToOperation({.prefix = prefix, .reverse = random.Chance(0.5)}, {});
}

std::map<std::string, ReadResult> RowsOf(const std::vector<std::string>& keys,
                                         const Operation& read, const OperationResult& result) {
  std::map<std::string, ReadResult> rows;
  const bool partial = !result.key_errors.empty() || (read.range && !result.scan.complete);
  if (result.code != Errc::kOk || partial) return rows;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    ReadResult& row = rows[keys[i]];
    if (read.kind == OperationKind::kBatch) {
      row = {result.command.values.at(i), result.command.ops.at(i).version};
    } else if (read.kind == OperationKind::kGetMany) {
      row = result.many.rows.at(i);
    } else if (const auto found = std::ranges::find(result.scan.rows, keys[i], &ScanRow::key);
               found != result.scan.rows.end()) {
      row = {found->value, found->version};
    }
  }
  return rows;
}

Condition Unchanged(std::uint64_t version) {
  return {version == 0 ? ConditionKind::kAbsent : ConditionKind::kVersionIs, version, {}};
}

linearizability::Outcome OutcomeOf(const OperationResult& result) {
  if (result.code == Errc::kOk) return linearizability::Outcome::kCommitted;
  return MaybeApplied(result.code) ? linearizability::Outcome::kUnknown
                                   : linearizability::Outcome::kAborted;
}

TransactionClient::TransactionClient(Cluster& cluster, History& history, StartOutside outside,
                                     Duration timeout)
    : cluster_(cluster), history_(history), outside_(std::move(outside)), timeout_(timeout) {}

std::vector<std::string> TransactionClient::Pick(std::vector<std::string> keys, std::size_t least,
                                                 std::size_t most) {
  const std::size_t count = std::min<std::size_t>(random().Between(least, most), keys.size());
  for (std::size_t i = 0; i < count; ++i) {
    std::swap(keys[i], keys[i + random().Below(keys.size() - i)]);
  }
  keys.resize(count);
  return keys;
}

void TransactionClient::After(Nanos delay, Task task) {
  ++under_way_;
  world().At(world().now() + delay, EventKind::kClient, nullptr, 0, [this, task = std::move(task)] {
    --under_way_;
    task();
  });
}

void TransactionClient::Send(Operation operation, const Done& done) {
  operation.timeout = timeout_;
  if (operation.kind == OperationKind::kShardCall || operation.take || operation.snapshot) {
    return SendOnce(operation, done);
  }
  const bool batch = operation.kind == OperationKind::kBatch;
  CoreChecker& checker = cluster_.network().core_checker();
  checker.Called(operation);
  Operation counted;
  if (batch || operation.kind == OperationKind::kPut) counted.kind = OperationKind::kPut;
  const std::uint64_t handle = history_.Counted(counted, "transaction");
  if (batch && random().Chance(kKeyedBatches)) {
    operation.idempotency_key = "transaction" + std::to_string(NextNumber());
  }
  const Done judge = [=, this, &checker](const OperationResult& result) {
    history_.Answered(handle, result);
    checker.Answered(operation, result);
    if (result.code == Errc::kImpossible) {
      world().Fail("a valid batch was refused: " + result.detail);
    }
    done(result);
  };
  const bool in_session = TakesSession(operation) && random().Chance(kSessionWrites);
  in_session ? SendInSession(operation, 0, judge) : SendUntilKnown(operation, 0, judge);
}

void TransactionClient::SendInSession(Operation write, unsigned earlier_sessions,
                                      const Done& done) {
  write.session = sessions_.Begin(random());
  SendUntilKnown(write, 0, [=, this](const OperationResult& result) {
    sessions_.End(write.session);
    if (IsFinalAnswer(result.code)) {
      // By then the write may be acknowledged, or its session forgotten.
      After(world().Between(0, kMaxDuplicateDelay), [=, this] { ExpectSameAnswer(write, result); });
    }
    if (result.code != Errc::kSessionExpired) return done(result);
    sessions_.Renew(result.command.version);
    if (earlier_sessions + 1 == kMaxSessionsPerWrite) return done({.code = Errc::kUnavailable});
    SendInSession(write, earlier_sessions + 1, done);
  });
}

void TransactionClient::SendUntilKnown(const Operation& operation, unsigned earlier_calls,
                                       const Done& done) {
  SendOnce(operation, [=, this](const OperationResult& result) {
    if (operation.idempotency_key.empty() && operation.session.client == 0) return done(result);
    if (IsFinalAnswer(result.code)) {
      if (random().Chance(0.5)) ExpectSameAnswer(operation, result);
      return done(result);
    }
    if (earlier_calls == 0 && !MaybeApplied(result.code)) return done(result);
    if (earlier_calls + 1 == kMaxKeyedCalls) return done({.code = Errc::kOutcomeUnknown});
    SendUntilKnown(operation, earlier_calls + 1, done);
  });
}

void TransactionClient::ExpectSameAnswer(const Operation& operation, const OperationResult& first) {
  SendOnce(operation, [this, key = operation.idempotency_key,
                       answer = Encode(first.command)](const OperationResult& again) {
    if (!IsFinalAnswer(again.code) || Encode(again.command) == answer) return;
    world().Fail("a write that was sent again " +
                 (key.empty() ? "in its session" : "under key " + key) +
                 " got another answer than before");
  });
}

void TransactionClient::SendOnce(const Operation& operation, const Done& done) {
  ++under_way_;
  const auto answered = std::make_shared<bool>(false);
  const Done finish = [this, answered, done](const OperationResult& result) {
    if (std::exchange(*answered, true)) return;
    --under_way_;
    After(0, [done, result] { done(result); });
  };
  if (outside_ && random().Chance(0.4)) return outside_(operation, finish);
  const std::optional<MachineId> door = cluster_.AnyUp();
  if (!door) return finish({.code = Errc::kUnavailable});
  const std::shared_ptr<Life> life = cluster_.node(*door).life();
  // These have the whole timeout for each of their requests.
  const bool paged =
      operation.kind == OperationKind::kCount || operation.kind == OperationKind::kDeleteRange;
  Supervise(life, answered, timeout_.count() * (paged ? 10 : 1) + 2 * kSeconds, finish);
  cluster_.Start(*door, operation, [life, finish](const OperationResult& result) {
    if (life->alive) finish(result);
  });
}

// A request that came while its node was paused begins when the node goes on.
void TransactionClient::Supervise(const std::shared_ptr<Life>& life,
                                  const std::shared_ptr<bool>& answered, Nanos max_wait,
                                  const Done& finish) {
  world().At(world().now() + max_wait, EventKind::kClient, nullptr, 0, [=, this] {
    if (*answered) return;
    if (life->alive && life->paused_until + max_wait > world().now()) {
      return Supervise(life, answered, max_wait, finish);
    }
    if (life->alive) world().Fail("a transaction was never answered");
    finish({.code = Errc::kOutcomeUnknown});
  });
}

}  // namespace decree::sim

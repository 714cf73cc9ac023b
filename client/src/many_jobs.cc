#include "client/src/many_jobs.h"

#include <string_view>
#include <unordered_map>
#include <utility>

#include "client/src/call.h"
#include "kv/api/display_detail.h"
#include "kv/api/limits.h"
#include "kv/api/shard_map.h"

namespace decree::detail {
namespace {

constexpr std::size_t kMostWrites = 128;  // of one batch
constexpr std::size_t kMostWriteBytes = std::size_t{256} << 10;

}  // namespace

MultiWriteJob::MultiWriteJob(std::vector<KeyWrite> writes, RetryPolicy retry, Done done)
    : asked_(std::move(writes)),
      retry_(retry),
      done_(std::move(done)),
      writes_(asked_.size()),
      results_(asked_.size(), Result<Version>(Errc::kCancelled)) {}

bool MultiWriteJob::Write::Alone() const {
  return op.condition.kind != ConditionKind::kNone || !idempotency_key.empty();
}

Status MultiWriteJob::Prepare(KeyWrite&& from, Write* write) const {
  if (const Status retry = CheckRetry(retry_); !retry) return retry;
  WriteBatch::Op op;
  op.kind = from.value ? WriteBatch::Kind::kPut : WriteBatch::Kind::kDelete;
  op.key = std::move(from.key);
  if (from.value) op.value = std::move(*from.value);
  op.options = std::move(from.options);
  write->idempotency_key = std::string(op.options.idempotency_key.view());
  Result<BatchOp> made = MakeBatchOp(std::move(op));
  if (!made) return made.error();
  write->op = std::move(*made);
  return DisplayLimits(CheckWriteLimits(CommandKind::kPut, write->op.key, write->op.value,
                                        ViewOf(write->op.condition), write->op.ttl_ms),
                       write->op.ttl_ms);
}

std::vector<KeyGroup> MultiWriteJob::Split(const ShardRanges& ranges) {
  KeyGroups groups(kMostWrites, kMostWriteBytes);
  std::unordered_map<std::string_view, std::size_t> latest;  // of each key so far
  for (std::size_t i = 0; i < writes_.size(); ++i) {
    Write& write = writes_[i];
    if (const Status valid = Prepare(std::move(asked_[i]), &write); !valid) {
      results_[i] = valid.error();
      continue;
    }
    const auto [before, first] = latest.emplace(write.op.key, i);
    if (!first) {
      writes_[std::exchange(before->second, i)].next = i;
    } else if (write.Alone()) {
      groups.AddAlone(ranges.Locate(write.op.key), i);
    } else {
      groups.Add(ranges.Locate(write.op.key), i, SizeBound(write.op));
    }
  }
  asked_ = {};
  return groups.Take();
}

Operation MultiWriteJob::Ask(const KeyGroup& group) {
  if (group.places.size() == 1) return AskAlone(writes_[group.places.front()]);
  Operation operation;
  operation.kind = OperationKind::kBatch;
  operation.retry = retry_;
  for (const std::size_t place : group.places) {
    operation.ops.push_back(std::move(writes_[place].op));
  }
  return operation;
}

Operation MultiWriteJob::AskAlone(Write& write) const {
  Operation operation;
  const bool put = write.op.kind == BatchOpKind::kPut;
  operation.kind = put ? OperationKind::kPut : OperationKind::kDelete;
  operation.key = std::move(write.op.key);
  operation.value = std::move(write.op.value);
  operation.condition = std::move(write.op.condition);
  operation.ttl_ms = write.op.ttl_ms;
  operation.idempotency_key = std::move(write.idempotency_key);
  operation.retry = retry_;
  return operation;
}

std::vector<KeyGroup> MultiWriteJob::Take(const KeyGroup& group, OperationResult result) {
  const std::vector<BatchOpResult>& ops = result.command.ops;
  const bool alone = group.places.size() == 1;
  if (result.code == Errc::kOk && !alone && ops.size() != group.places.size()) {
    result.code = Errc::kOutcomeUnknown;
    result.detail = "the response does not match the number of writes sent";
  }
  if (result.code == Errc::kPreconditionFailed) {  // a write with a condition is sent alone
    ExplainCondition(writes_[group.places.front()].op.condition.kind, result);
  }
  std::vector<KeyGroup> next;
  for (std::size_t i = 0; i < group.places.size(); ++i) {
    const Write& write = writes_[group.places[i]];
    Result<Version>& into = results_[group.places[i]];
    if (result.code != Errc::kOk) {
      into = ToError(result);
    } else if (!alone) {
      into = Version{ops[i].version};
    } else {
      const bool nothing = write.op.kind == BatchOpKind::kDelete && !result.command.created;
      into = Version{nothing ? 0 : result.command.version};
    }
    if (write.next != 0) next.push_back({group.shard, {write.next}, 0});
  }
  return next;
}

}  // namespace decree::detail

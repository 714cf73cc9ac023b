#include "kv/txn/batch.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "kv/api/limits.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::txn {
namespace {

Error TooManyValueBytes(bool keyed) {
  return {Errc::kTooLarge, "the values that the batch reads exceed the limit of " +
                               std::to_string(keyed ? kMaxKeyedReadBytes : kMaxBatchReadBytes) +
                               (keyed ? " bytes with an idempotency key" : " bytes")};
}

CommandResult FailureAt(std::size_t position, const Error& error, std::uint64_t version) {
  CommandResult failure = FailedResult(
      error.code(), "operation " + std::to_string(position) + ": " + error.detail(), version);
  failure.ops.resize(position);
  return failure;
}

ValueSizes SizesOf(const CommandResult& result) {
  ValueSizes sizes;
  sizes.reserve(result.values.size());
  for (const std::string& value : result.values) {
    sizes.push_back(static_cast<std::uint32_t>(value.size()));
  }
  return sizes;
}

Result<std::string> Sum(const KeyState& current, std::string_view delta) {
  const std::optional<std::int64_t> change = ParseCounter(delta);
  DECREE_CHECK(change.has_value());  // CheckBatchLimits
  const auto sum = AddToCounter(current.live ? std::string_view(current.value) : "0", *change);
  if (!sum) return sum.error();
  return std::to_string(*sum);
}

// Leaves in `current.value` only what the operation returns or writes: the values of all keys of a
// batch could be half a gigabyte. Replicas store these details, so they must not be reworded.
Status EvaluateOp(const BatchOpView& op, KeyState& current) {
  const bool touches_nothing = RewritesOldValue(op.kind) && !current.live;
  if (touches_nothing || !Holds(op.condition, current.version(), current.value)) {
    SOMETIMES(batch_condition_failed);
    return Error(Errc::kPreconditionFailed, "the condition does not hold");
  }
  if (TraitsOf(op.kind).operand == BatchOpTraits::Operand::kDelta) {
    Result<std::string> sum = Sum(current, op.value);
    if (!sum) return sum.error();
    current.value = *std::move(sum);
  } else if (!current.live || !TraitsOf(op.kind).reads_old_value) {
    std::string().swap(current.value);
  }
  return {};
}

// Adds what is known of the operation's result before anything is written.
void AppendResult(const BatchOpView& op, std::size_t ops, KeyState& current, ShardTime time,
                  CommandResult& result) {
  BatchOpResult& seen = result.ops.emplace_back();
  seen.version = current.version();
  if (TraitsOf(op.kind).returns == BatchOpTraits::Returns::kNothing) return;
  result.values.resize(ops);
  std::string& value = result.values[result.ops.size() - 1];
  value = ReturnsOldValue(op.kind) ? std::exchange(current.value, {}) : current.value;
  if (ReturnsOldValue(op.kind) && current.live) {
    seen.expires_at_ms = ToWallTime(current.head.expires_at_ms, time.clock_offset_ms);
  }
}

BatchOpResult ExecuteWrite(const BatchOpView& op, const KeyState& current, KeyStore& keys) {
  const WallMs expiry = ExpiryAfter(keys.time().now, TtlOf(op), current);
  switch (op.kind) {
    case BatchOpKind::kPut:
      return keys.Put(op.key, op.value, expiry, current);
    case BatchOpKind::kDelete:
      return keys.Delete(op.key, current);
    case BatchOpKind::kAdd: {
      const bool if_new = SetsTtlIfNew(op) && !DECREE_BUG(TTL_IF_NEW_RENEWED);
      const bool keeps = current.live && (op.ttl_ms == 0 || if_new);
      return keys.Put(op.key, current.value, keeps ? current.head.expires_at_ms : expiry, current);
    }
    case BatchOpKind::kTouch:
      return keys.Put(op.key, current.value, expiry, current);
    case BatchOpKind::kCheck:
    case BatchOpKind::kGet:
    case BatchOpKind::kCheckRange:
      break;
  }
  FailCheck("Writes(op.kind)", __FILE__, __LINE__);
}

}  // namespace

bool Holds(const ConditionView& condition, std::uint64_t version, std::string_view value) {
  switch (condition.kind) {
    case ConditionKind::kNone:
      return true;
    case ConditionKind::kAbsent:
      return version == 0;
    case ConditionKind::kPresent:
      return version != 0;
    case ConditionKind::kVersionIs:
      return version == condition.version;
    case ConditionKind::kValueIs:
      return version != 0 && value == condition.value;
  }
  return false;
}

WallMs ExpiryAfter(WallMs now, std::uint64_t ttl_ms, const KeyState& current) {
  constexpr WallMs kLatest = UINT64_MAX - 1;
  if (ttl_ms == 0) return 0;
  if (ttl_ms == kKeepTtlMs) {
    return current.live && !DECREE_BUG(TTL_NOT_KEPT) ? current.head.expires_at_ms : 0;
  }
  return now > kLatest - ttl_ms ? kLatest : now + ttl_ms;
}

Result<Evaluation> Evaluate(const std::vector<BatchOpView>& ops,
                            std::span<const std::uint32_t> positions, const KeyReader& keys) {
  DECREE_CHECK(positions.empty() || positions.size() == ops.size());
  Evaluation evaluation;
  evaluation.found.reserve(ops.size());
  evaluation.result.ops.reserve(ops.size());
  std::size_t value_bytes = 0;
  std::size_t key_index = 0;
  for (std::size_t i = 0; i < ops.size(); ++i) {
    Result<KeyState> current = KeyState{};
    Status status;
    if (IsRange(ops[i].kind)) {
      const Result<RangeState> range = keys.LoadRange(ops[i]);
      if (!range) return range.error();
      current->head.expires_at_ms = range->first_expiry_ms;
      if (!range->unchanged) status = Error(Errc::kPreconditionFailed, "the range has changed");
    } else {
      current = keys.Load(AccessOf(ops[i]), key_index++);
      if (!current) return current.error();
      status = EvaluateOp(ops[i], *current);
    }
    value_bytes += current->value.size();
    if (status && value_bytes > kMaxBatchReadBytes) status = TooManyValueBytes(false);
    if (!status) {
      CommandResult failure =
          FailureAt(positions.empty() ? i : positions[i], status.error(), current->version());
      if (positions.empty()) failure.ops = std::move(evaluation.result.ops);
      evaluation.result = std::move(failure);
      return evaluation;
    }
    AppendResult(ops[i], ops.size(), *current, keys.time(), evaluation.result);
    evaluation.found.push_back(*std::move(current));
  }
  return evaluation;
}

// No key is written twice in a batch, so what was found is what each write replaces.
void ExecuteWrites(const std::vector<BatchOpView>& ops, Evaluation& evaluation, KeyStore& keys) {
  DECREE_CHECK(evaluation.result.ops.size() == evaluation.found.size());
  for (std::size_t i = 0; i < evaluation.found.size(); ++i) {
    const bool lost = DECREE_BUG(BATCH_LOSES_ITS_LAST_OP) && i > 0 && i + 1 == ops.size();
    if (!Writes(ops[i].kind) || lost) continue;
    evaluation.result.ops[i] = ExecuteWrite(ops[i], evaluation.found[i], keys);
  }
}

Result<CommandResult> RunBatch(const std::vector<BatchOpView>& ops, KeyStore& keys, bool keyed) {
  Result<Evaluation> evaluation = Evaluate(ops, {}, keys);
  if (!evaluation) return evaluation.error();
  LimitValues(evaluation->result, keyed);
  if (evaluation->result.code == Errc::kOk || DECREE_BUG(BATCH_CHECKS_AS_IT_GOES)) {
    SOMETIMES(batch_executed);
    ExecuteWrites(ops, *evaluation, keys);
  }
  return std::move(evaluation->result);
}

void LimitValues(CommandResult& result, bool keyed) {
  if (auto failure = CheckValueSizes(SizesOf(result), keyed)) result = *std::move(failure);
}

std::optional<CommandResult> WithholdValues(const CommandResult& result,
                                            const ValueLimits& limits) {
  if (result.code != Errc::kOk || limits.empty() || result.values.empty()) return std::nullopt;
  const ValueSizes sizes = SizesOf(result);
  DECREE_CHECK(sizes.size() == limits.size());
  if (std::ranges::equal(sizes, limits, std::less_equal())) return std::nullopt;
  SOMETIMES(batch_values_withheld);
  return FailedResult(kValuesWithheld, Encode(sizes));
}

std::optional<CommandResult> CheckValueSizes(const ValueSizes& sizes, bool keyed) {
  std::size_t value_bytes = 0;
  for (std::size_t i = 0; i < sizes.size(); ++i) {
    value_bytes += sizes[i];
    if (value_bytes <= (keyed ? kMaxKeyedReadBytes : kMaxBatchReadBytes)) continue;
    return FailureAt(i, TooManyValueBytes(keyed), 0);
  }
  return std::nullopt;
}

bool IsEvaluated(Errc code) {
  return code == Errc::kOk || code == Errc::kPreconditionFailed || code == Errc::kImpossible ||
         code == Errc::kTooLarge;
}

void MergeResult(CommandResult& whole, CommandResult part,
                 std::span<const std::uint32_t> positions) {
  if (part.code != Errc::kOk) {
    if (whole.code == Errc::kOk || part.ops.size() < whole.ops.size()) whole = std::move(part);
    return;
  }
  if (whole.code != Errc::kOk) return;
  DECREE_CHECK(part.ops.size() == positions.size());
  if (!part.values.empty()) whole.values.resize(whole.ops.size());
  for (std::size_t i = 0; i < positions.size(); ++i) {
    whole.ops.at(positions[i]) = part.ops[i];
    if (!part.values.empty()) whole.values[positions[i]] = std::move(part.values.at(i));
  }
  LimitValues(whole, false);
}

}  // namespace decree::txn

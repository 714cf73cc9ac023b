#include "client/src/call.h"

#include <algorithm>
#include <utility>

#include "kv/api/display_detail.h"
#include "kv/api/limits.h"
#include "kv/base/hex.h"

namespace decree::detail {
namespace {

Status CheckKey(const std::string& key) {
  if (key.empty()) return Error(Errc::kInvalidArgument, "the key is empty");
  if (key.size() > kMaxKeyBytes) {
    return Error(Errc::kTooLarge, "the key has " + std::to_string(key.size()) +
                                      " bytes; the limit is " + std::to_string(kMaxKeyBytes));
  }
  return {};
}

Status CheckValue(const std::string& value) {
  if (value.size() <= kMaxValueBytes) return {};
  return Error(Errc::kTooLarge, "the value has " + std::to_string(value.size()) +
                                    " bytes; the limit is " + std::to_string(kMaxValueBytes));
}

int Conditions(const WriteOptions& options) {
  return int{options.if_absent} + int{options.if_present} + int{options.if_version.has_value()};
}

Status CheckTtlIfNew(const WriteOptions& options, bool adds) {
  if (!adds) return Error(Errc::kInvalidArgument, "ttl_if_new is only valid for an add");
  if (options.ttl.count() != 0) {
    return Error(Errc::kInvalidArgument, "ttl and ttl_if_new cannot be combined");
  }
  const std::int64_t ms = options.ttl_if_new.count();
  if (ms > 0 && std::cmp_less_equal(ms, kMaxTtlMs)) return {};
  return Error(Errc::kInvalidArgument,
               "ttl_if_new must be from 1 ms to 100 years, got " + std::to_string(ms) + " ms");
}

// Condition and time to live of a write: an Operation or a BatchOp.
template <class Write>
Status Apply(const WriteOptions& options, Write& write, bool adds = false) {
  if (Conditions(options) > 1) {
    return Error(Errc::kInvalidArgument,
                 "if_absent, if_present and if_version are mutually exclusive");
  }
  if (options.ttl.count() < 0 && options.ttl != kKeepTtl)
    return Error(Errc::kInvalidArgument,
                 "ttl must not be negative, got " + std::to_string(options.ttl.count()) + " ms");
  if (options.if_absent) write.condition.kind = ConditionKind::kAbsent;
  if (options.if_present) write.condition.kind = ConditionKind::kPresent;
  if (options.if_version) {
    write.condition.kind = ConditionKind::kVersionIs;
    write.condition.version = options.if_version->value;
  }
  write.ttl_ms = static_cast<std::uint64_t>(options.ttl.count());
  if (adds && ExceedsMaxTtl(write.ttl_ms)) {  // or it could pass for a ttl_if_new
    return DisplayLimits(CheckWriteLimits(CommandKind::kPut, write.key, {}, {}, write.ttl_ms),
                         write.ttl_ms);
  }
  if (options.ttl_if_new.count() == 0) return {};
  write.ttl_ms = static_cast<std::uint64_t>(options.ttl_if_new.count()) | kTtlIfNewBit;
  return CheckTtlIfNew(options, adds);
}

Status CheckDelete(const WriteOptions& options) {
  if (!options.if_absent && options.ttl.count() == 0) return {};
  return Error(Errc::kInvalidArgument, "a delete does not accept if_absent or ttl");
}

BatchOpKind ToBatchOpKind(WriteBatch::Kind kind) {
  switch (kind) {
    case WriteBatch::Kind::kPut:
      break;
    case WriteBatch::Kind::kDelete:
      return BatchOpKind::kDelete;
    case WriteBatch::Kind::kCheck:
      return BatchOpKind::kCheck;
    case WriteBatch::Kind::kCheckRange:
      return BatchOpKind::kCheckRange;
    case WriteBatch::Kind::kGet:
      return BatchOpKind::kGet;
    case WriteBatch::Kind::kAdd:
      return BatchOpKind::kAdd;
    case WriteBatch::Kind::kTouch:
      return BatchOpKind::kTouch;
  }
  return BatchOpKind::kPut;
}

// An add or a touch has the arguments of a put, but exists only as an operation of a batch.
Result<Operation> MakeBatchOfOne(BatchOpKind kind, PutCall call) {
  const WriteOptions options = call.options;
  call.options.ttl_if_new = {};
  Result<Operation> made = MakePut(std::move(call));
  if (!made) return made;
  if (auto ok = Apply(options, *made, kind == BatchOpKind::kAdd); !ok) return ok.error();
  made->kind = OperationKind::kBatch;
  made->ops.push_back({kind, std::exchange(made->key, {}), std::exchange(made->value, {}),
                       std::exchange(made->condition, {}), std::exchange(made->ttl_ms, 0)});
  return made;
}

Error WithoutOperation(const Error& error) {
  return {error.code(), DisplayForOneOperation(error.detail()), error.present()};
}

Error ToBatchError(const OperationResult& result) {
  Error error = ToError(result);
  if (result.code != Errc::kPreconditionFailed) return error;
  return {error.code(),
          "operation " + std::to_string(result.command.ops.size()) + ": " + error.detail(),
          error.present()};
}

Error MalformedBatchResult() {
  return {Errc::kOutcomeUnknown, "the response lacks the result of an operation"};
}

Result<Operation> MakeRangeCall(OperationKind kind, ScanOptions options,
                                std::optional<ShardId> shard = std::nullopt) {
  KeyRange range;
  range.prefix = std::move(options.prefix);
  range.start = std::move(options.start);
  range.end = std::move(options.end);
  range.after = std::move(options.after);
  range.limit = options.limit;
  range.keys_only = options.keys_only;
  range.consistency = ConsistencyOf(options.read);
  range.reverse = options.reverse;
  range.shard = shard;
  if (const Status limits = CheckLimits(range); !limits) return limits.error();
  if (const Status retry = CheckRetry(options.read.retry); !retry) return retry.error();
  Operation operation = ToOperation(std::move(range), options.read.timeout, kind);
  operation.retry = options.read.retry;
  return operation;
}

}  // namespace

std::optional<std::chrono::system_clock::time_point> ExpiryOf(WallMs expires_at_ms) {
  if (expires_at_ms == 0) return std::nullopt;
  return std::chrono::system_clock::time_point(milliseconds(expires_at_ms));
}

Status CheckRetry(const RetryPolicy& retry) {
  static constexpr std::chrono::minutes kLongest{1};
  const auto fits = [](std::chrono::milliseconds time) {
    return time.count() > 0 && time <= kLongest;
  };
  if (fits(retry.backoff_first) && fits(retry.backoff_max)) return {};
  return Error(Errc::kInvalidArgument,
               "backoff_first and backoff_max must be above zero and at most 1 minute");
}

Result<BatchOp> MakeBatchOp(WriteBatch::Op from) {
  if (from.options.timeout.count() != 0 || from.options.retry != RetryPolicy{}) {
    return Error(Errc::kInvalidArgument,
                 "timeout and retry cannot be set per operation; set them on the call");
  }
  if (!from.options.idempotency_key.empty()) {
    return Error(Errc::kInvalidArgument,
                 "idempotency_key cannot be set per operation; set it on the batch");
  }
  BatchOp op;
  op.kind = ToBatchOpKind(from.kind);
  if (IsRange(op.kind)) return txn::ParseRangeToken(from.value);
  if (op.kind == BatchOpKind::kDelete) {
    if (auto ok = CheckDelete(from.options); !ok) return ok.error();
  }
  op.key = std::move(from.key);
  op.value = std::move(from.value);
  if (auto ok = Apply(from.options, op, op.kind == BatchOpKind::kAdd); !ok) return ok.error();
  return op;
}

void ExplainCondition(std::optional<ConditionKind> kind, OperationResult& result) {
  const std::string version = std::to_string(result.command.version);
  if (!kind) {
    result.detail = "the range has changed";
  } else if (result.command.version == 0) {
    result.detail = "the key does not exist";
  } else if (kind == ConditionKind::kAbsent) {
    result.detail = "the key already exists; it is at version " + version;
  } else if (kind == ConditionKind::kValueIs) {
    result.detail = "the value differs from the expected one; the key is at version " + version;
  } else {
    result.detail = "the key is at version " + version;
  }
}

Error ToError(const OperationResult& result) {
  const bool condition = result.code == Errc::kPreconditionFailed;
  return Error(result.code, result.detail.empty() ? result.command.detail : result.detail,
               Version{condition ? result.command.version : 0});
}

Result<Operation> MakeGet(GetCall call) {
  if (auto ok = CheckKey(call.key); !ok) return ok.error();
  Operation operation;
  operation.kind = OperationKind::kGet;
  operation.key = std::move(call.key);
  operation.consistency = ConsistencyOf(call.options);
  operation.timeout = call.options.timeout;
  operation.retry = call.options.retry;
  if (auto ok = CheckRetry(operation.retry); !ok) return ok.error();
  return operation;
}

Result<Operation> MakeGetMany(MultiGetCall call) {
  if (auto ok = CheckRetry(call.options.retry); !ok) return ok.error();
  return Operation{.kind = OperationKind::kGetMany,
                   .consistency = ConsistencyOf(call.options),
                   .keys = std::move(call.keys),
                   .timeout = call.options.timeout,
                   .retry = call.options.retry};
}

Result<Operation> MakePut(PutCall call) {
  if (auto ok = CheckKey(call.key); !ok) return ok.error();
  if (auto ok = CheckValue(call.value); !ok) return ok.error();
  Operation operation;
  operation.kind = OperationKind::kPut;
  operation.key = std::move(call.key);
  operation.value = std::move(call.value);
  operation.timeout = call.options.timeout;
  operation.idempotency_key = call.options.idempotency_key.view();
  operation.retry = call.options.retry;
  if (auto ok = CheckRetry(operation.retry); !ok) return ok.error();
  if (auto ok = Apply(call.options, operation); !ok) return ok.error();
  return operation;
}

Result<Operation> MakeDel(DelCall call) {
  if (auto ok = CheckKey(call.key); !ok) return ok.error();
  if (auto ok = CheckDelete(call.options); !ok) return ok.error();
  Operation operation;
  operation.kind = OperationKind::kDelete;
  operation.key = std::move(call.key);
  operation.timeout = call.options.timeout;
  operation.idempotency_key = call.options.idempotency_key.view();
  operation.retry = call.options.retry;
  if (auto ok = CheckRetry(operation.retry); !ok) return ok.error();
  if (auto ok = Apply(call.options, operation); !ok) return ok.error();
  return operation;
}

Result<Operation> MakeCas(CasCall call) {
  if (Conditions(call.options) > 0) {
    return Error(Errc::kInvalidArgument,
                 "compare-and-swap does not accept if_absent, if_present or if_version");
  }
  if (auto ok = CheckValue(call.expected); !ok) return ok.error();
  auto operation = MakePut({std::move(call.key), std::move(call.value), call.options});
  if (!operation) return operation;
  operation->condition.kind = ConditionKind::kValueIs;
  operation->condition.value = std::move(call.expected);
  return operation;
}

Result<Operation> MakeBatch(BatchCall call) {
  Operation operation;
  operation.kind = OperationKind::kBatch;
  operation.timeout = call.options.timeout;
  operation.idempotency_key = call.options.idempotency_key.view();
  operation.retry = call.options.retry;
  if (auto ok = CheckRetry(operation.retry); !ok) return ok.error();
  std::vector<WriteBatch::Op> ops = std::move(call.batch).TakeOps();
  operation.ops.reserve(ops.size());
  for (std::size_t i = 0; i < ops.size(); ++i) {
    auto op = MakeBatchOp(std::move(ops[i]));
    if (!op) {
      return Error(op.error().code(),
                   "operation " + std::to_string(i) + ": " + op.error().detail());
    }
    operation.ops.push_back(std::move(*op));
  }
  return operation;
}

Result<Operation> MakeAdd(AddCall call) {
  return MakeBatchOfOne(BatchOpKind::kAdd,
                        {std::move(call.key), std::to_string(call.delta), call.options});
}

Result<Operation> MakeTouch(TouchCall call) {
  call.options.ttl = call.ttl;
  return MakeBatchOfOne(BatchOpKind::kTouch, {std::move(call.key), {}, call.options});
}

Result<Operation> MakeScan(ScanCall call) {
  return MakeRangeCall(OperationKind::kScanRange, std::move(call.options));
}

// As a range, because Method::kScan does not return expiry times.
Result<Operation> MakeScan(ScanShardCall call) {
  ScanOptions& options = call.options;
  if (!options.start.empty() || !options.end.empty() || options.keys_only) {
    return Error(Errc::kInvalidArgument, "start, end and keys_only are valid only for Scan");
  }
  if (options.limit == 0) return Error(Errc::kInvalidArgument, "limit must be above zero");
  options.limit = std::min(options.limit, kMaxScanRows);
  return MakeRangeCall(OperationKind::kScanRange, std::move(options), ShardId{call.shard});
}

Result<Operation> MakeCount(CountCall call) {
  call.options.limit = kMaxScanRows;
  return MakeRangeCall(OperationKind::kCount, std::move(call.options));
}

Result<Operation> MakeDelPrefix(DelPrefixCall call) {
  ScanOptions options;
  options.prefix = std::move(call.prefix);
  options.read.timeout = call.options.timeout;
  options.read.retry = call.options.retry;
  return MakeRangeCall(OperationKind::kDeleteRange, std::move(options));
}

Value ValueOf(ReadResult row) {
  Value value;
  value.value = std::move(row.value);
  value.version = Version{row.version};
  value.expires_at = ExpiryOf(row.expires_at_ms);
  return value;
}

// Escaped and shortened, because errors end up in logs.
Error KeyNotFound(std::string_view key) {
  constexpr std::size_t kShownBytes = 100;
  std::string detail;
  detail.reserve(kShownBytes);
  detail += "key '";
  for (const char& c : key.substr(0, kShownBytes)) {
    if (c >= ' ' && c <= '~') {
      detail += c;
    } else {
      detail.append("\\x").append(ToHex(std::string_view(&c, 1)));
    }
  }
  detail += key.size() > kShownBytes ? "...' does not exist" : "' does not exist";
  return {Errc::kNotFound, std::move(detail)};
}

Result<Value> ToValue(std::string_view key, OperationResult result) {
  if (result.code == Errc::kNotFound) return KeyNotFound(key);
  if (result.code != Errc::kOk) return ToError(result);
  return ValueOf(std::move(result.read));
}

std::vector<Result<Value>> ToValues(const std::vector<std::string>& keys, OperationResult result) {
  std::vector<Result<Value>> values;
  values.reserve(keys.size());
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (const auto own = result.key_errors.find(i); own != result.key_errors.end()) {
      values.emplace_back(own->second);
    } else if (result.code != Errc::kOk) {
      values.emplace_back(ToError(result));
    } else if (ReadResult& row = result.many.rows.at(i); row.version == 0) {
      values.emplace_back(KeyNotFound(keys[i]));
    } else {
      values.emplace_back(ValueOf(std::move(row)));
    }
  }
  return values;
}

Result<Version> ToVersion(OperationResult result) {
  if (result.code != Errc::kOk) return ToError(result);
  return Version{result.command.version};
}

Result<std::vector<Version>> ToVersions(OperationResult result) {
  if (result.code != Errc::kOk) return ToBatchError(result);
  std::vector<Version> versions;
  for (const BatchOpResult& op : result.command.ops) versions.push_back(Version{op.version});
  return versions;
}

Result<std::vector<OpResult>> ToOpResults(const std::vector<WriteBatch::Kind>& kinds,
                                          OperationResult result) {
  if (result.code != Errc::kOk) return ToBatchError(result);
  CommandResult& command = result.command;
  if (command.ops.size() != kinds.size()) return MalformedBatchResult();
  std::vector<OpResult> results(kinds.size());
  for (std::size_t i = 0; i < kinds.size(); ++i) {
    const BatchOpResult& op = command.ops[i];
    results[i] = {Version{op.version}, std::nullopt, op.created, ExpiryOf(op.expires_at_ms)};
    const bool found = kinds[i] == WriteBatch::Kind::kGet && op.version != 0;
    if (!found && kinds[i] != WriteBatch::Kind::kAdd) continue;
    if (i >= command.values.size()) return MalformedBatchResult();
    results[i].value = std::move(command.values[i]);
  }
  return results;
}

Result<std::int64_t> ToSum(const OperationResult& result) {
  if (result.code != Errc::kOk) return WithoutOperation(ToError(result));
  if (result.command.values.size() != 1) return MalformedBatchResult();
  const std::optional<std::int64_t> sum = ParseCounter(result.command.values.front());
  if (!sum) return MalformedBatchResult();
  return *sum;
}

Result<Version> ToTouched(const OperationResult& result) {
  if (result.code != Errc::kOk) return WithoutOperation(ToError(result));
  if (result.command.ops.size() != 1) return MalformedBatchResult();
  return Version{result.command.ops.front().version};
}

Result<std::uint64_t> ToCount(const OperationResult& result) {
  if (result.code != Errc::kOk) return ToError(result);
  return result.count;
}

Result<bool> ToRemoved(OperationResult result) {
  if (result.code != Errc::kOk) return ToError(result);
  return result.command.created;
}

Result<ScanPage> ToScanPage(OperationResult result) {
  if (result.code != Errc::kOk) return ToError(result);
  ScanPage page;
  page.complete = result.scan.complete;
  page.rows.reserve(result.scan.rows.size());
  for (ScanRow& row : result.scan.rows) {
    page.rows.push_back({std::move(row.key), std::move(row.value), Version{row.version},
                         ExpiryOf(row.expires_at_ms)});
  }
  return page;
}

}  // namespace decree::detail

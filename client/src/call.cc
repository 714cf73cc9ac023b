#include "client/src/call.h"

#include "kv/api/display_detail.h"
#include "kv/api/limits.h"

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

// Condition and time to live of a write: an Operation or a BatchOp.
template <class Write>
Status Apply(const WriteOptions& options, Write& write) {
  if (Conditions(options) > 1) {
    return Error(Errc::kInvalidArgument,
                 "if_absent, if_present and if_version are mutually exclusive");
  }
  if (options.ttl.count() < 0)
    return Error(Errc::kInvalidArgument,
                 "ttl must not be negative, got " + std::to_string(options.ttl.count()) + " ms");
  if (options.if_absent) write.condition.kind = ConditionKind::kAbsent;
  if (options.if_present) write.condition.kind = ConditionKind::kPresent;
  if (options.if_version) {
    write.condition.kind = ConditionKind::kVersionIs;
    write.condition.version = options.if_version->value;
  }
  write.ttl_ms = static_cast<std::uint64_t>(options.ttl.count());
  return {};
}

Status CheckDelete(const WriteOptions& options) {
  if (!options.if_absent && options.ttl.count() == 0) return {};
  return Error(Errc::kInvalidArgument, "a delete does not accept if_absent or ttl");
}

}  // namespace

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
  if (from.kind == WriteBatch::Kind::kDelete) {
    op.kind = BatchOpKind::kDelete;
    if (auto ok = CheckDelete(from.options); !ok) return ok.error();
  }
  if (from.kind == WriteBatch::Kind::kCheck) op.kind = BatchOpKind::kCheck;
  op.key = std::move(from.key);
  op.value = std::move(from.value);
  if (auto ok = Apply(from.options, op); !ok) return ok.error();
  return op;
}

Error ToError(const OperationResult& result) {
  if (result.code != Errc::kPreconditionFailed) {
    return Error(result.code, result.detail.empty() ? result.command.detail : result.detail);
  }
  const Version present{result.command.version};
  return Error(result.code,
               present == Version{} ? "the key does not exist"
                                    : "the key is at version " + std::to_string(present.value),
               present);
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
  for (std::size_t i = 0; i < ops.size(); ++i) {
    auto op = MakeBatchOp(std::move(ops[i]));
    if (!op) {
      return Error(op.error().code(),
                   "operation " + std::to_string(i) + ": " + op.error().detail());
    }
    operation.ops.push_back(std::move(*op));
  }
  if (auto ok = CheckBatchForDisplay(operation.ops); !ok) return ok.error();
  return operation;
}

Result<Operation> MakeScan(ScanCall call) {
  ScanOptions& options = call.options;
  KeyRange range;
  range.prefix = std::move(options.prefix);
  range.start = std::move(options.start);
  range.end = std::move(options.end);
  range.after = std::move(options.after);
  range.limit = options.limit;
  range.keys_only = options.keys_only;
  range.consistency = ConsistencyOf(options.read);
  if (const Status limits = CheckLimits(range); !limits) return limits.error();
  if (const Status retry = CheckRetry(options.read.retry); !retry) return retry.error();
  Operation operation = ToOperation(std::move(range), options.read.timeout);
  operation.retry = options.read.retry;
  return operation;
}

Result<Operation> MakeScan(ScanShardCall call) {
  const ScanOptions& options = call.options;
  if (!options.start.empty() || !options.end.empty() || options.keys_only) {
    return Error(Errc::kInvalidArgument, "start, end and keys_only are valid only for Scan");
  }
  if (call.options.limit == 0) return Error(Errc::kInvalidArgument, "limit must be above zero");
  Operation operation;
  operation.kind = OperationKind::kScan;
  operation.shard = ShardId{call.shard};
  operation.scan.prefix = std::move(call.options.prefix);
  operation.scan.after = std::move(call.options.after);
  operation.scan.limit = call.options.limit;
  operation.scan.consistency = ConsistencyOf(options.read);
  operation.consistency = ConsistencyOf(options.read);
  operation.timeout = call.options.read.timeout;
  operation.retry = call.options.read.retry;
  if (auto ok = CheckRetry(operation.retry); !ok) return ok.error();
  return operation;
}

Value ValueOf(ReadResult row) {
  Value value;
  value.value = std::move(row.value);
  value.version = Version{row.version};
  if (row.expires_at_ms != 0) {
    value.expires_at = std::chrono::system_clock::time_point(milliseconds(row.expires_at_ms));
  }
  return value;
}

Result<Value> ToValue(OperationResult result) {
  if (result.code != Errc::kOk) return ToError(result);
  return ValueOf(std::move(result.read));
}

Result<Version> ToVersion(OperationResult result) {
  if (result.code != Errc::kOk) return ToError(result);
  return Version{result.command.version};
}

Result<std::vector<Version>> ToVersions(OperationResult result) {
  if (result.code == Errc::kPreconditionFailed) {
    const Error failed = ToError(result);
    return Error(failed.code(),
                 "operation " + std::to_string(result.command.ops.size()) + ": " + failed.detail(),
                 failed.present());
  }
  if (result.code != Errc::kOk) return ToError(result);
  std::vector<Version> versions;
  for (const BatchOpResult& op : result.command.ops) versions.push_back(Version{op.version});
  return versions;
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
    page.rows.push_back({std::move(row.key), std::move(row.value), Version{row.version}});
  }
  return page;
}

}  // namespace decree::detail

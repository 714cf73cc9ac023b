// From the public calls to operations of kv/api, and back. Refuses what makes no sense before
// anything is sent.
#pragma once

#include "decree/client.h"
#include "kv/api/read_bound.h"
#include "kv/routing/key_scan.h"
#include "kv/routing/operation.h"

namespace decree::detail {

Result<Operation> MakeGet(GetCall call);
Result<Operation> MakeGetMany(MultiGetCall call);
Result<Operation> MakePut(PutCall call);
Result<Operation> MakeDel(DelCall call);
Result<Operation> MakeCas(CasCall call);
Result<Operation> MakeBatch(BatchCall call);
Result<Operation> MakeAdd(AddCall call);
Result<Operation> MakeTouch(TouchCall call);
Result<Operation> MakeCount(CountCall call);
Result<Operation> MakeDelPrefix(DelPrefixCall call);
Result<Operation> MakeScan(ScanShardCall call);
Result<Operation> MakeScan(ScanCall call);
Result<BatchOp> MakeBatchOp(WriteBatch::Op op);
Status CheckRetry(const RetryPolicy& retry);

// Sets the detail of a kPreconditionFailed. The response does not repeat the kind of the condition.
void ExplainCondition(std::optional<ConditionKind> kind, OperationResult& result);
Error ToError(const OperationResult& result);
std::optional<std::chrono::system_clock::time_point> ExpiryOf(WallMs expires_at_ms);
Value ValueOf(ReadResult row);
Error KeyNotFound(std::string_view key);
Result<Value> ToValue(std::string_view key, OperationResult result);
std::vector<Result<Value>> ToValues(const std::vector<std::string>& keys, OperationResult result);
Result<Version> ToVersion(OperationResult result);
Result<bool> ToRemoved(OperationResult result);
Result<std::vector<Version>> ToVersions(OperationResult result);
// `kinds`: of the batch's operations.
Result<std::vector<OpResult>> ToOpResults(const std::vector<WriteBatch::Kind>& kinds,
                                          OperationResult result);
Result<std::int64_t> ToSum(const OperationResult& result);
Result<Version> ToTouched(const OperationResult& result);
Result<std::uint64_t> ToCount(const OperationResult& result);
Result<ScanPage> ToScanPage(OperationResult result);

}  // namespace decree::detail

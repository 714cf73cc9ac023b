// From the public calls to operations of kv/api, and back. Refuses what makes no sense before
// anything is sent.
#pragma once

#include "decree/client.h"
#include "kv/api/read_bound.h"
#include "kv/routing/caller.h"
#include "kv/routing/key_scan.h"

namespace decree::detail {

Result<Operation> MakeGet(GetCall call);
Result<Operation> MakePut(PutCall call);
Result<Operation> MakeDel(DelCall call);
Result<Operation> MakeCas(CasCall call);
Result<Operation> MakeBatch(BatchCall call);
Result<Operation> MakeScan(ScanShardCall call);
Result<Operation> MakeScan(ScanCall call);
Result<BatchOp> MakeBatchOp(WriteBatch::Op op);
Status CheckRetry(const RetryPolicy& retry);

Error ToError(const OperationResult& result);
Value ValueOf(ReadResult row);
Result<Value> ToValue(OperationResult result);
Result<Version> ToVersion(OperationResult result);
Result<bool> ToRemoved(OperationResult result);
Result<std::vector<Version>> ToVersions(OperationResult result);
Result<ScanPage> ToScanPage(OperationResult result);

}  // namespace decree::detail

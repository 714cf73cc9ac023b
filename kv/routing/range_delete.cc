#include "kv/routing/range_delete.h"

#include <map>
#include <utility>

#include "kv/api/limits.h"
#include "kv/base/check.h"

namespace decree {
namespace {

constexpr std::uint32_t kDeletedKeysPerPage = 8192;
constexpr std::size_t kDeleteBatchesAtOnce = 16;

std::vector<std::vector<BatchOp>> ToDeleteBatches(std::vector<ScanRow> rows,
                                                  const ShardRanges& ranges) {
  std::vector<std::vector<BatchOp>> batches;
  std::map<ShardId, std::vector<BatchOp>> open;
  for (ScanRow& row : rows) {
    std::vector<BatchOp>& batch = open[ranges.Locate(row.key)];
    if (batch.size() == kMaxBatchOps) batches.push_back(std::exchange(batch, {}));
    batch.push_back({.kind = BatchOpKind::kDelete, .key = std::move(row.key)});
  }
  for (auto& [shard, batch] : open) batches.push_back(std::move(batch));
  return batches;
}

}  // namespace

RangeDelete::RangeDelete(OperationRunner& runner, const Operation& deletion)
    : CompositeOperation(runner, deletion.timeout),
      timeout_(deletion.timeout),
      retry_(deletion.retry),
      range_(*deletion.range) {
  DECREE_CHECK(!range_.prefix.empty());
  range_.limit = kDeletedKeysPerPage;
  range_.keys_only = true;
  // A delete reads the row that it removes, so the batches of a page read as much as its scan.
  range_.page_time = PageTime::kEighth;
  range_.consistency = Consistency::kPerShard;
}

// Every error but kOutcomeUnknown promises that nothing was applied.
void RangeDelete::OnEnd(OperationResult& result) {
  result.count = deleted_;
  result.shard = last_page_.shard;
  result.last_shard = last_page_.last_shard;
  result.epoch = last_page_.epoch;
  result.node = last_page_.node;
  if (result.code == Errc::kOk || (deleted_ == 0 && !unknown_ && batches_under_way_ == 0)) return;
  result.detail = "the delete stopped after at least " + std::to_string(deleted_) +
                  " keys and is safe to repeat: " + CauseOf({result.code, result.detail});
  result.code = Errc::kOutcomeUnknown;
}

// After a failure it waits for the batches under way, so that their keys are counted.
void RangeDelete::Continue() {
  const auto start_batch = [this](OperationCallback done) {
    Operation batch{.kind = OperationKind::kBatch, .timeout = timeout_, .retry = retry_};
    batch.ops = std::move(waiting_.back());
    waiting_.pop_back();
    return runner().StartBulk(std::move(batch), std::move(done));
  };
  while (!failure_ && !waiting_.empty() && batches_under_way_ < kDeleteBatchesAtOnce) {
    ++batches_under_way_;
    StartPart(start_batch, [this](OperationResult&& result) { OnBatch(result); });
  }
  if (batches_under_way_ > 0) return;
  if (failure_) return Finish(FailedOperation(*failure_));
  if (scanned_) return Finish({});
  const auto start_scan = [this](OperationCallback done) {
    Operation scan = ToOperation(range_, timeout_);
    scan.retry = retry_;
    return runner().Start(std::move(scan), std::move(done));
  };
  StartPart(start_scan, [this](OperationResult&& page) { OnPage(std::move(page)); });
}

void RangeDelete::OnPage(OperationResult&& page) {
  DECREE_CHECK(waiting_.empty() && batches_under_way_ == 0);
  if (page.code != Errc::kOk) return Finish(FailedOperation({page.code, page.detail}));
  scanned_ = page.scan.complete;
  if (!page.scan.rows.empty()) range_.after = page.scan.rows.back().key;
  waiting_ = ToDeleteBatches(std::exchange(page.scan.rows, {}), *table().ranges());
  last_page_ = std::move(page);
  Continue();
}

void RangeDelete::OnBatch(const OperationResult& result) {
  DECREE_CHECK(batches_under_way_ > 0);
  --batches_under_way_;
  if (result.code == Errc::kOk) {
    for (const BatchOpResult& each : result.command.ops) deleted_ += each.created ? 1 : 0;
  } else {
    unknown_ = unknown_ || MaybeApplied(result.code);
    if (!failure_) failure_ = Error(result.code, result.detail);
  }
  Continue();
}

}  // namespace decree

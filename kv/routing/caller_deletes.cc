// A delete of a range: scan a page of keys, delete them with one-shard batches, and repeat. Those
// are operations of our own, so locks, watches, tokens and full disks treat them like any others.
// Each has the whole timeout. The scan only moves forward, so writers behind it cannot prolong it.
// The batches are bulk writes, which yield to other clients.
#include <utility>

#include "kv/api/limits.h"
#include "kv/base/check.h"
#include "kv/routing/caller_impl.h"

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

// Every error but kOutcomeUnknown promises that nothing was applied.
void CallerDelete::Report(OperationResult& result) const {
  result.count = deleted;
  result.shard = last_scan.shard;
  result.last_shard = last_scan.last_shard;
  result.epoch = last_scan.epoch;
  result.node = last_scan.node;
  if (result.code == Errc::kOk || (deleted == 0 && !unknown && batches_under_way == 0)) return;
  result.detail = "the delete stopped after at least " + std::to_string(deleted) +
                  " keys and is safe to repeat: " + CauseOf({result.code, result.detail});
  result.code = Errc::kOutcomeUnknown;
}

void Caller::Impl::StartDelete(CallerOp& op) {
  op.phase = CallerPhase::kDeleting;
  op.alarm.Cancel();
  op.deletion = std::make_unique<CallerDelete>();
  KeyRange& range = op.deletion->range;
  range = *op.operation.range;
  range.limit = kDeletedKeysPerPage;
  range.keys_only = true;
  range.consistency = Consistency::kLinearizable;
  ContinueDelete(op);
}

// After a failure it waits for the batches under way, so that their keys are counted.
void Caller::Impl::ContinueDelete(CallerOp& op) {
  CallerDelete& deletion = *op.deletion;
  if (deletion.failure) deletion.waiting.clear();
  while (!deletion.waiting.empty() && deletion.batches_under_way < kDeleteBatchesAtOnce) {
    Operation batch{.kind = OperationKind::kBatch, .ops = std::move(deletion.waiting.back())};
    deletion.waiting.pop_back();
    ++deletion.batches_under_way;
    StartDeletePart(op, std::move(batch));
  }
  if (deletion.batches_under_way > 0) return;
  if (deletion.failure) return Fail(op, *deletion.failure);
  if (deletion.scanned) return Finish(op, {});
  StartDeletePart(op, ToOperation(deletion.range, op.operation.timeout));
}

void Caller::Impl::StartDeletePart(CallerOp& op, Operation part) {
  part.timeout = op.operation.timeout;
  part.retry = op.operation.retry;
  auto done = [weak = weak_from_this(), id = op.id, kind = part.kind](OperationResult&& result) {
    if (const auto self = weak.lock()) self->OnDeletePart(id, kind, std::move(result));
  };
  std::erase_if(op.deletion->parts, [this](std::uint64_t id) { return !ops.contains(id); });
  const bool bulk = part.kind == OperationKind::kBatch;
  op.deletion->parts.push_back(Start(std::move(part), std::move(done), bulk));
}

void Caller::Impl::OnDeletePart(std::uint64_t id, OperationKind kind, OperationResult result) {
  CallerOp* op = Find(id);
  if (op == nullptr || closed) return;  // ended meanwhile, or about to
  CallerDelete& deletion = *op->deletion;
  if (kind == OperationKind::kBatch) {
    DECREE_CHECK(deletion.batches_under_way > 0);
    --deletion.batches_under_way;
  }
  if (result.code != Errc::kOk) {
    deletion.unknown = deletion.unknown || MaybeApplied(result.code);
    if (!deletion.failure) deletion.failure = Error(result.code, std::move(result.detail));
  } else if (kind == OperationKind::kBatch) {
    for (const BatchOpResult& each : result.command.ops) deletion.deleted += each.created ? 1 : 0;
  } else {
    deletion.scanned = result.scan.complete;
    deletion.last_scan = {.shard = result.shard,
                          .last_shard = result.last_shard,
                          .epoch = result.epoch,
                          .node = result.node};
    if (!result.scan.rows.empty()) deletion.range.after = result.scan.rows.back().key;
    deletion.waiting = ToDeleteBatches(std::move(result.scan.rows), *ranges);
  }
  ContinueDelete(*op);
}

}  // namespace decree

#include "client/backup/restore/restore_target.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "client/backup/restore/shard_phase.h"
#include "client/bulk/start_operation.h"
#include "client/src/call.h"
#include "kv/api/shard_ranges.h"
#include "kv/base/check.h"
#include "kv/routing/key_scan.h"

namespace decree::bulk {
namespace {

constexpr std::uint32_t kCountsAtOnce = 16;
constexpr std::uint32_t kScansAtOnce = 8;
constexpr std::uint32_t kRowsPerScanPage = 4096;
constexpr std::size_t kLookupRecords = 1024;
constexpr std::size_t kLookupBytes = std::size_t{1} << 20;  // the last record may exceed it

Result<OperationResult> ReadRange(const RestoreTarget& target, KeyRange range, OperationKind kind) {
  range.consistency = Consistency::kPerShard;
  auto read = StartOperation(target.db, ToOperation(std::move(range), target.timeout, kind));
  while (read.wait_for(std::chrono::milliseconds(100)) != std::future_status::ready) {
    if (Interrupted()) return GivenUp();
  }
  OperationResult found = read.get();
  if (found.code != Errc::kOk) return detail::ToError(found);
  return found;
}

Status ScanRoot(const RestoreTarget& target, ShardId root,
                const std::function<void(const std::vector<ScanRow>&)>& visit) {
  for (std::string after; !Interrupted();) {
    const auto page = ReadRange(target, {.after = after, .limit = kRowsPerScanPage, .shard = root},
                                OperationKind::kScanRange);
    if (!page) return page.error();
    visit(page->scan.rows);
    if (page->scan.complete) return {};
    if (page->scan.rows.empty()) {
      return Error(Errc::kCorruption, "the scan of shard " + ToString(root) + " ended early");
    }
    after = page->scan.rows.back().key;
  }
  return GivenUp();
}

}  // namespace

Result<RecordTotals> CountRows(const RestoreTarget& target) {
  std::mutex mutex;
  RecordTotals all;
  const auto count = [&](std::uint32_t root) -> Status {
    const auto found =
        ReadRange(target, {.limit = kMaxScanRows, .shard = ShardId{root}, .with_sum = true},
                  OperationKind::kCount);
    if (!found) return found.error();
    const std::lock_guard lock(mutex);
    all.Add(RecordTotals{found->count, found->sum.high, found->sum.low});
    return {};
  };
  const Status read =
      RunShardPhase({"compare", target.roots, kCountsAtOnce, target.progress}, count);
  if (!read) return read.error();
  return all;
}

std::uint32_t SliceOf(std::string_view key) {
  return static_cast<std::uint32_t>(HashOfKey(key) >> (64 - kMaxDepth));
}

Result<ScannedRows> ScanRows(const RestoreTarget& target) {
  std::mutex mutex;
  ScannedRows all{ExpiryTotals(target.origin_ms), std::vector<ScannedRows::Slice>(kMaxShards)};
  const auto add = [&](const std::vector<ScanRow>& page) {
    ExpiryTotals totals(target.origin_ms);
    std::uint64_t lowest_version = UINT64_MAX;
    for (const ScanRow& row : page) {
      const RecordTotals record = TotalsOf(RecordSum::Of(row.key, row.value));
      totals.Add(row.expires_at_ms, record);
      lowest_version = std::min(lowest_version, row.version);
      ScannedRows::Slice& slice = all.slices[SliceOf(row.key)];  // only this root has it
      ++slice.rows;
      if (row.expires_at_ms == 0) slice.lasting.Add(record);
    }
    const std::lock_guard lock(mutex);
    all.totals.Add(totals);
    all.lowest_version = std::min(all.lowest_version, lowest_version);
  };
  const Status read =
      RunShardPhase({"compare", target.roots, kScansAtOnce, target.progress},
                    [&](std::uint32_t root) { return ScanRoot(target, {root}, add); });
  if (!read) return read.error();
  return all;
}

bool RowLookup::Add(const BackupRecord& record, bool read) {
  batch_.push_back({std::string(record.key), RecordSum::Of(record.key, record.value),
                    record.expires_at_ms, read});
  batch_bytes_ += record.key.size() + record.value.size();
  const bool full = batch_.size() == kLookupRecords || batch_bytes_ >= kLookupBytes;
  return !full || Finish();
}

Status RowLookup::Finish() {
  if (status_) status_ = ReadBatch();
  batch_.clear();
  batch_bytes_ = 0;
  return status_;
}

Status RowLookup::ReadBatch() {
  std::vector<std::string> keys;
  for (const Wanted& wanted : batch_) {
    if (wanted.read) keys.push_back(wanted.key);
  }
  std::vector<Result<Value>> rows;
  if (!keys.empty()) {
    rows = target_.db.MultiGet(std::move(keys), {target_.timeout, Consistency::kPerShard});
  }
  std::size_t next = 0;
  for (const Wanted& wanted : batch_) {
    const Result<Value>* row = wanted.read ? &rows.at(next++) : nullptr;
    if (row != nullptr && !*row && row->error() != Errc::kNotFound) return row->error();
    visit_(wanted, row != nullptr && *row ? &**row : nullptr);
  }
  DECREE_CHECK(next == rows.size());
  return {};
}

}  // namespace decree::bulk

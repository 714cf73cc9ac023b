#include "kv/state/kv_reads.h"

#include <algorithm>
#include <utility>

#include "kv/api/shard_ranges.h"
#include "kv/state/foreign_rows.h"
#include "kv/state/kv_rows.h"

namespace decree::store {
namespace {

constexpr std::size_t kShortScanBytes = std::size_t{256} << 10;

class RowKeyReader final : public txn::KeyReader {
 public:
  RowKeyReader(const ReadSource& rows, ShardTime time) : rows_(rows), time_(time) {}
  Result<txn::KeyState> Load(const KeyAccess& access, std::size_t /*index*/) const override {
    return ToKeyState(rows_.get(DataKey(access.key)), access, time_.now);
  }
  Result<txn::RangeState> LoadRange(const BatchOpView& op) const override {
    DECREE_CHECK(rows_.view != nullptr);
    const txn::RangeCheck check = txn::RangeCheck::Of(op);
    const auto found = ReadRange(*rows_.view, check, time_.now, rows_.mode);
    if (!found) return found.error();
    txn::RangeValidator validator(check, time_.now);
    for (const auto& [key, head] : found->heads) validator.Add(key, head);
    DECREE_CHECK(found->complete || validator.has_surplus());
    return validator.Finish();
  }
  ShardTime time() const override { return time_; }

 private:
  const ReadSource& rows_;
  ShardTime time_;
};

bool IsLongScan(std::size_t rows, std::size_t bytes) {
  return rows > kShortScanRows || bytes > kShortScanBytes;
}

// A cursor at the first row of the page, if there is one. `prefix` is that of the stored keys.
std::unique_ptr<RowCursor> SeekPage(const RowView& view, const std::string& prefix,
                                    const PageBounds& bounds, ReadMode mode) {
  std::unique_ptr<RowCursor> cursor = view.NewPrefixCursor(
      {prefix, mode, /*fill_cache=*/bounds.max_rows <= kShortScanRows, bounds.reverse});
  if (!bounds.reverse) {
    cursor->Seek(DataKey(std::max(bounds.prefix, bounds.start)));
  } else if (bounds.end.empty()) {
    cursor->Seek(PrefixEnd(prefix));
  } else {
    cursor->Seek(std::min(PrefixEnd(prefix), DataKey(bounds.end)));
  }
  return cursor;
}

bool IsForeign(std::string_view key, const PageBounds& bounds) {
  return ForeignRows(bounds.range).HasKey(key);
}

bool IsPastPage(std::string_view key, const PageBounds& bounds) {
  return !ScanOrder{bounds.reverse}.KeyPrecedes(key, bounds.reverse ? bounds.start : bounds.end);
}

}  // namespace

StoredBounds::StoredBounds(const txn::ScanRange& range)
    : prefix(DataKey(range.prefix)), from(DataKey(range.lowest())), until(PrefixEnd(prefix)) {
  if (!range.end.empty()) until = std::min(until, DataKey(range.end));
}

Result<txn::KeyState> ToKeyState(const StoredRow& row, const KeyAccess& access, WallMs now) {
  if (!row) return row.error();
  const std::optional<std::string>& bytes = *row;
  if (!bytes) return txn::KeyState{};
  const Result<DataRow> data = ParseDataValue(*bytes);
  if (!data) return data.error();
  return txn::KeyState{HeadOf(*data), !HasExpired(data->expires_at_ms, now),
                       std::string(access.needs_value ? data->value : std::string_view())};
}

Result<RangeRows> ReadRange(const RowView& view, const RangeRead& read, ReadMode mode) {
  const auto check = txn::RangeCheck::Parse(read.op.key, read.op.value);
  if (!check) return check.error();
  return ReadRange(view, *check, read.time_ms, mode);
}

Result<RangeRows> ReadRange(const RowView& view, const txn::RangeCheck& check, WallMs now,
                            ReadMode mode, RangeRows rows, std::size_t max_bytes) {
  StoredBounds bounds(check.range);
  if (!rows.next.empty()) bounds.from = std::exchange(rows.next, {});
  if (bounds.from >= bounds.until) return rows;
  const std::size_t limit = MaxRangeRows(check);
  const auto cursor = view.NewPrefixCursor(
      {bounds.prefix, mode, /*fill_cache=*/check.keys() <= kShortScanRows, false, bounds.until});
  std::size_t read_bytes = 0;
  std::size_t visited = 0;
  for (cursor->Seek(bounds.from); cursor->Valid() && cursor->key() < bounds.until; cursor->Next()) {
    if (read_bytes >= max_bytes) {
      rows.next = cursor->key();
      break;
    }
    const std::string_view key = cursor->key().substr(1);
    const Result<DataRow> row = ParseDataValue(cursor->value());
    if (!row) return row.error();
    read_bytes += key.size() + row->value.size();
    if (IsLongScan(++visited, read_bytes) && mode == ReadMode::kNonBlocking) return Errc::kBusy;
    if (HasExpired(row->expires_at_ms, now) || !check.Covers(key)) continue;
    rows.heads.emplace_back(key, HeadOf(*row));
    rows.complete = rows.heads.size() < limit;
    if (!rows.complete) break;
  }
  if (!cursor->status()) return cursor->status().error();
  return rows;
}

Result<txn::RangeState> ValidateRange(const RowWriter& rows, const BatchOpView& op, WallMs now) {
  const txn::RangeCheck check = txn::RangeCheck::Of(op);
  const StoredBounds bounds(check.range);
  txn::RangeValidator validator(check, now);
  if (bounds.from >= bounds.until) return validator.Finish();
  Result<DataRow> row = DataRow{};
  const auto visit = [&](std::string_view key, std::string_view value) {
    row = ParseDataValue(value);
    if (row) validator.Add(key.substr(1), HeadOf(*row));
    return row && !validator.has_surplus();
  };
  const Status visited = rows.Visit(bounds.prefix, visit, bounds.from, bounds.until);
  if (!visited) return visited.error();
  if (!row) return row.error();
  return validator.Finish();
}

Result<CommandResult> EvaluateReads(const ReadSource& rows, const txn::ReadBatch& request,
                                    ShardTime time, std::uint64_t last_version) {
  Result<txn::Evaluation> evaluation =
      txn::Evaluate(ViewOf(request.ops), request.positions, RowKeyReader(rows, time));
  if (!evaluation) return evaluation.error();
  CommandResult& result = evaluation->result;
  if (result.code == Errc::kOk && !request.positions.empty()) result.version = last_version;
  if (!request.with_values) result.values.clear();
  if (auto withheld = txn::WithholdValues(result, request.value_limits)) return *withheld;
  return std::move(result);
}

Result<ReadResult> ToReadResult(const StoredRow& row, ShardTime time) {
  if (!row) return row.error();
  if (!*row) return Errc::kNotFound;
  const Result<DataRow> data = ParseDataValue(**row);
  if (!data) return data.error();
  if (HasExpired(data->expires_at_ms, time.now)) return Errc::kNotFound;
  return ReadResult{std::string(data->value), data->version,
                    ToWallTime(data->expires_at_ms, time.clock_offset_ms)};
}

Result<ReadManyResult> ReadKeys(const std::function<StoredRow(std::string_view)>& get,
                                const ReadManyRequest& request, ShardTime time) {
  ReadManyResult result;
  std::size_t bytes = 0;
  for (const std::string& key : request.keys) {
    Result<ReadResult> row = ToReadResult(get(DataKey(key)), time);
    const bool absent = !row && row.error() == Errc::kNotFound;
    if (!row && !absent) return row.error();
    result.rows.push_back(absent ? ReadResult{} : std::move(*row));
    bytes += result.rows.back().value.size();
    if (bytes >= kMaxReadBytes) break;
  }
  return result;
}

Result<ShardPage> ReadPage(const RowView& view, const PageBounds& bounds, ShardTime time,
                           ReadMode mode) {
  const std::string prefix = DataKey(bounds.prefix);
  const std::unique_ptr<RowCursor> cursor = SeekPage(view, prefix, bounds, mode);
  ShardPage page;
  std::size_t kept_bytes = 0;
  std::size_t read_bytes = 0;
  std::size_t visited = 0;
  for (; cursor->Valid() && cursor->key().starts_with(prefix); cursor->Next()) {
    const std::string_view key = cursor->key().substr(1);
    const Result<DataRow> row = ParseDataValue(cursor->value());
    if (!row) return row.error();
    const bool expired = HasExpired(row->expires_at_ms, time.now);
    const std::string_view value = bounds.keys_only ? std::string_view() : row->value;
    const std::size_t reserved = bounds.may_exceed ? 0 : key.size() + value.size();
    const bool full = page.rows.size() == bounds.max_rows ||
                      kept_bytes + reserved > bounds.max_bytes || read_bytes > kMaxScanBytes;
    const bool foreign = IsForeign(key, bounds);
    if ((foreign ? read_bytes > kMaxScanBytes : full && !expired) || IsPastPage(key, bounds)) {
      page.next = ScanOrder{bounds.reverse}.PositionOf(std::string(key));
      return page;
    }
    const bool is_long = IsLongScan(++visited, read_bytes + row->value.size());
    if (is_long && mode == ReadMode::kNonBlocking) return Errc::kBusy;
    if (expired && !foreign) continue;
    read_bytes += key.size() + row->value.size();
    if (foreign) continue;
    page.rows.push_back({std::string(key), std::string(value), row->version,
                         ToWallTime(row->expires_at_ms, time.clock_offset_ms)});
    kept_bytes += ScanBytes(page.rows.back());
  }
  if (!cursor->status()) return cursor->status().error();
  return page;
}

Result<ShardPage> CountPage(const RowView& view, const PageBounds& bounds, WallMs now,
                            ReadMode mode) {
  const std::string prefix = DataKey(bounds.prefix);
  const std::unique_ptr<RowCursor> cursor = SeekPage(view, prefix, bounds, mode);
  ShardPage page;
  std::size_t read_bytes = 0;
  std::size_t visited = 0;
  for (; cursor->Valid() && cursor->key().starts_with(prefix); cursor->Next()) {
    const std::string_view key = cursor->key().substr(1);
    if (visited == bounds.max_rows || read_bytes > bounds.max_bytes || IsPastPage(key, bounds)) {
      page.next = ScanOrder{bounds.reverse}.PositionOf(std::string(key));
      return page;
    }
    const Result<DataRow> row = ParseDataValue(cursor->value());
    if (!row) return row.error();
    read_bytes += key.size() + row->value.size();
    if (IsLongScan(++visited, read_bytes) && mode == ReadMode::kNonBlocking) return Errc::kBusy;
    if (HasExpired(row->expires_at_ms, now) || IsForeign(key, bounds)) continue;
    ++page.count;
    if (bounds.with_sum) page.sum.Add(RecordSum::Of(key, row->value));
  }
  if (!cursor->status()) return cursor->status().error();
  return page;
}

// Its result names no position, so it must not end before its first row.
Result<ScanResult> ScanPage(const RowView& view, const ScanRequest& request, WallMs now,
                            ReadMode mode, const ShardRange& range) {
  std::string start = request.after.empty() ? "" : request.after + '\0';
  while (true) {
    const PageBounds bounds{.prefix = request.prefix,
                            .start = start,
                            .max_rows = std::clamp<std::uint32_t>(request.limit, 1, kMaxScanRows),
                            .range = range};
    Result<ShardPage> page = ReadPage(view, bounds, ShardTime{now}, mode);
    if (!page) return page.error();
    if (!page->rows.empty() || !page->next) return ScanResult{std::move(page->rows), !page->next};
    start = *std::move(page->next);
  }
}

Result<ForeignKeys> FindForeignKeys(const RowView& view, const ShardRange& range,
                                    std::string_view from, std::size_t limit) {
  const std::string prefix = DataKey("");
  const std::unique_ptr<RowCursor> cursor =
      SeekPage(view, prefix, {.start = from, .max_rows = kMaxScanRows}, ReadMode::kBlocking);
  ForeignKeys found;
  std::size_t read_bytes = 0;
  for (; cursor->Valid() && cursor->key().starts_with(prefix); cursor->Next()) {
    const std::string_view key = cursor->key().substr(1);
    if (found.keys.size() == limit || read_bytes > kMaxScanBytes) {
      found.next = key;
      return found;
    }
    read_bytes += key.size() + cursor->value().size();
    if (!Owns(range, key)) found.keys.emplace_back(key);
  }
  if (!cursor->status()) return cursor->status().error();
  return found;
}

}  // namespace decree::store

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

// Adds up what a scan reads, and ends a non-blocking one before it gets too long for a worker.
class ReadMeter {
 public:
  explicit ReadMeter(ReadMode mode) : blocking_(mode == ReadMode::kBlocking) {}

  std::size_t bytes() const { return bytes_; }

  Result<DataRow> Load(RowCursor& cursor) const {
    if (const std::string_view value = cursor.value(); !value.empty()) return ParseDataValue(value);
    if (!blocking_ && bytes_ + cursor.deferred_bytes() > kShortScanBytes) return Errc::kBusy;
    if (const Status loaded = cursor.LoadValue(); !loaded) return loaded.error();
    return ParseDataValue(cursor.value());
  }

  // Call it for each row that the scan passes. False: the scan must fail with kBusy.
  [[nodiscard]] bool Add(std::string_view key, std::string_view value) {
    bytes_ += key.size() + value.size();
    return blocking_ || (++rows_ <= kShortScanRows && bytes_ <= kShortScanBytes);
  }
  // The same for a row that was not loaded.
  [[nodiscard]] bool Skip(const RowCursor& cursor) {
    constexpr std::size_t kSeekBytes = 1024;  // take about as long to read as a seek does
    if (cursor.value().empty()) bytes_ += kSeekBytes;
    return Add(cursor.key(), cursor.value());
  }

 private:
  const bool blocking_;
  std::size_t rows_ = 0;
  std::size_t bytes_ = 0;
};

// A long scan must not evict what gets use. But a non-blocking one is short, and may be repeated.
bool FillsCache(std::size_t rows, ReadMode mode) {
  return rows <= kShortScanRows || mode == ReadMode::kNonBlocking;
}

// A cursor at the first row of the page, if there is one. `prefix` is that of the stored keys.
std::unique_ptr<RowCursor> SeekPage(const RowView& view, const std::string& prefix,
                                    const PageBounds& bounds, ReadMode mode) {
  std::unique_ptr<RowCursor> cursor =
      view.NewPrefixCursor({.prefix = prefix,
                            .mode = mode,
                            .fill_cache = bounds.is_merged || FillsCache(bounds.max_rows, mode),
                            .reverse = bounds.reverse,
                            .defers_values = true});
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

bool MayLoad(const RowCursor& cursor, const PageBounds& bounds, const ReadMeter& meter) {
  return bounds.may_exceed || !cursor.value().empty() ||
         meter.bytes() + cursor.deferred_bytes() <= bounds.max_read_bytes;
}

// The cursor is at the first row that the page leaves out, or has ended.
Result<ShardPage> EndPage(ShardPage page, const RowCursor& cursor, std::string_view prefix,
                          const PageBounds& bounds, const ReadMeter& meter) {
  if (const Status read = cursor.status(); !read) return read.error();
  if (cursor.Valid() && cursor.key().starts_with(prefix)) {
    page.next = ScanOrder{bounds.reverse}.PositionOf(std::string(cursor.key().substr(1)));
  }
  page.read_bytes = meter.bytes();
  return page;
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
  const auto cursor = view.NewPrefixCursor({.prefix = bounds.prefix,
                                            .mode = mode,
                                            .fill_cache = FillsCache(check.keys(), mode),
                                            .until = bounds.until,
                                            .defers_values = true});
  ReadMeter meter(mode);
  for (cursor->Seek(bounds.from); cursor->Valid() && cursor->key() < bounds.until; cursor->Next()) {
    if (meter.bytes() >= max_bytes) {
      rows.next = cursor->key();
      break;
    }
    const std::string_view key = cursor->key().substr(1);
    if (!check.Covers(key)) {
      if (!meter.Skip(*cursor)) return Errc::kBusy;
      continue;
    }
    const Result<DataRow> row = meter.Load(*cursor);
    if (!row) return row.error();
    if (!meter.Add(key, row->value)) return Errc::kBusy;
    if (HasExpired(row->expires_at_ms, now)) continue;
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
    const StoredRow stored = get(DataKey(key));
    Result<ReadResult> row = ToReadResult(stored, time);
    const bool absent = !row && row.error() == Errc::kNotFound;
    if (!row && !absent) return row.error();
    result.rows.push_back(absent ? ReadResult{} : std::move(*row));
    const bool expired = absent && stored && *stored;
    bytes += expired ? (*stored)->size() : result.rows.back().value.size();
    if (bytes >= kMaxReadBytes) break;
  }
  return result;
}

Result<ShardPage> ReadPage(const RowView& view, const PageBounds& bounds, ShardTime time,
                           ReadMode mode) {
  const std::string prefix = DataKey(bounds.prefix);
  const std::unique_ptr<RowCursor> cursor = SeekPage(view, prefix, bounds, mode);
  ShardPage page;
  ReadMeter meter(mode);
  std::size_t kept_bytes = 0;
  const auto has_room = [&](std::string_view key, std::size_t value_bytes) {
    const std::size_t row_bytes = key.size() + (bounds.keys_only ? 0 : value_bytes);
    return page.rows.size() < bounds.max_rows &&
           kept_bytes + (bounds.may_exceed ? 0 : row_bytes) <= bounds.max_bytes;
  };
  for (; cursor->Valid() && cursor->key().starts_with(prefix); cursor->Next()) {
    const std::string_view key = cursor->key().substr(1);
    if (meter.bytes() > bounds.max_read_bytes || IsPastPage(key, bounds)) break;
    if (IsForeign(key, bounds)) {
      if (!meter.Skip(*cursor)) return Errc::kBusy;
      continue;
    }
    const std::size_t deferred = cursor->deferred_bytes();
    if (deferred != 0 && !(has_room(key, deferred) && MayLoad(*cursor, bounds, meter))) break;
    const Result<DataRow> row = meter.Load(*cursor);
    if (!row) return row.error();
    const bool expired = HasExpired(row->expires_at_ms, time.now);
    if (!expired && !has_room(key, row->value.size())) break;
    if (!meter.Add(key, row->value)) return Errc::kBusy;
    if (expired) continue;
    page.rows.push_back({std::string(key), std::string(bounds.keys_only ? "" : row->value),
                         row->version, ToWallTime(row->expires_at_ms, time.clock_offset_ms)});
    kept_bytes += ScanBytes(page.rows.back());
  }
  return EndPage(std::move(page), *cursor, prefix, bounds, meter);
}

Result<ShardPage> CountPage(const RowView& view, const PageBounds& bounds, WallMs now,
                            ReadMode mode) {
  const std::string prefix = DataKey(bounds.prefix);
  const std::unique_ptr<RowCursor> cursor = SeekPage(view, prefix, bounds, mode);
  const bool needs_values = bounds.with_sum || bounds.first_expiry <= now;
  ShardPage page;
  ReadMeter meter(mode);
  std::size_t visited = 0;
  for (; cursor->Valid() && cursor->key().starts_with(prefix); cursor->Next()) {
    const std::string_view key = cursor->key().substr(1);
    if (visited++ == bounds.max_rows || meter.bytes() > bounds.max_read_bytes) break;
    if (IsPastPage(key, bounds)) break;
    const bool foreign = IsForeign(key, bounds);
    if (foreign || (!needs_values && cursor->deferred_bytes() != 0)) {
      if (!meter.Skip(*cursor)) return Errc::kBusy;
      page.count += foreign ? 0 : 1;
      continue;
    }
    if (!MayLoad(*cursor, bounds, meter)) break;
    const Result<DataRow> row = meter.Load(*cursor);
    if (!row) return row.error();
    if (!meter.Add(key, row->value)) return Errc::kBusy;
    if (HasExpired(row->expires_at_ms, now)) continue;
    ++page.count;
    if (bounds.with_sum) page.sum.Add(RecordSum::Of(key, row->value));
  }
  return EndPage(std::move(page), *cursor, prefix, bounds, meter);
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
    read_bytes += key.size() + cursor->value().size() + cursor->deferred_bytes();
    if (!Owns(range, key)) found.keys.emplace_back(key);
  }
  if (!cursor->status()) return cursor->status().error();
  return found;
}

}  // namespace decree::store

#include "kv/state/kv_reads.h"

#include <algorithm>
#include <utility>

#include "kv/state/kv_rows.h"

namespace decree::store {
namespace {

// A short scan costs less than handing it to another thread. Expired rows count.
constexpr std::size_t kShortScanRows = 128;
constexpr std::size_t kShortScanBytes = std::size_t{256} << 10;

class RowKeyReader final : public txn::KeyReader {
 public:
  RowKeyReader(const std::function<StoredRow(std::string_view)>& get, ShardTime time)
      : get_(get), time_(time) {}
  Result<txn::KeyState> Load(const KeyAccess& access, std::size_t /*index*/) const override {
    return ToKeyState(get_(DataKey(access.key)), access, time_.now);
  }
  ShardTime time() const override { return time_; }

 private:
  const std::function<StoredRow(std::string_view)>& get_;
  ShardTime time_;
};

}  // namespace

Result<txn::KeyState> ToKeyState(const StoredRow& row, const KeyAccess& access, WallMs now) {
  if (!row) return row.error();
  const std::optional<std::string>& bytes = *row;
  if (!bytes) return txn::KeyState{};
  const Result<DataRow> data = ParseDataValue(*bytes);
  if (!data) return data.error();
  return txn::KeyState{HeadOf(*data), !HasExpired(data->expires_at_ms, now),
                       std::string(access.needs_value ? data->value : std::string_view())};
}

Result<CommandResult> EvaluateReads(const std::function<StoredRow(std::string_view)>& get,
                                    const txn::ReadBatch& request, ShardTime time,
                                    std::uint64_t last_version) {
  Result<txn::Evaluation> evaluation =
      txn::Evaluate(ViewOf(request.ops), request.positions, RowKeyReader(get, time));
  if (!evaluation) return evaluation.error();
  CommandResult& result = evaluation->result;
  if (result.code == Errc::kOk) result.version = last_version;
  if (!request.with_values) result.values.clear();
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

Result<ShardPage> ReadPage(const RowView& view, const PageBounds& bounds, WallMs now,
                           ReadMode mode) {
  const std::string prefix = DataKey(bounds.prefix);
  const std::unique_ptr<RowCursor> cursor =
      view.NewPrefixCursor({prefix, mode, /*fill_cache=*/bounds.max_rows <= kShortScanRows});
  ShardPage page;
  std::size_t kept_bytes = 0;
  std::size_t read_bytes = 0;
  std::size_t visited = 0;
  cursor->Seek(DataKey(std::max(bounds.prefix, bounds.start)));
  for (; cursor->Valid() && cursor->key().starts_with(prefix); cursor->Next()) {
    const std::string_view key = cursor->key().substr(1);
    const Result<DataRow> row = ParseDataValue(cursor->value());
    if (!row) return row.error();
    const bool expired = HasExpired(row->expires_at_ms, now);
    const std::string_view value = bounds.keys_only ? std::string_view() : row->value;
    const std::size_t reserved = bounds.may_exceed ? 0 : key.size() + value.size();
    const bool full = page.rows.size() == bounds.max_rows ||
                      kept_bytes + reserved > bounds.max_bytes || read_bytes > kMaxScanBytes;
    if ((full && !expired) || (!bounds.end.empty() && key >= bounds.end)) {
      page.next = key;
      return page;
    }
    const bool is_long =
        ++visited > kShortScanRows || read_bytes + row->value.size() > kShortScanBytes;
    if (is_long && mode == ReadMode::kNonBlocking) return Errc::kBusy;
    if (expired) continue;
    read_bytes += key.size() + row->value.size();
    page.rows.push_back({std::string(key), std::string(value), row->version});
    kept_bytes += ScanBytes(page.rows.back());
  }
  if (!cursor->status()) return cursor->status().error();
  return page;
}

Result<ScanResult> ScanPage(const RowView& view, const ScanRequest& request, WallMs now,
                            ReadMode mode) {
  const std::string start = request.after.empty() ? "" : request.after + '\0';
  const PageBounds bounds{.prefix = request.prefix,
                          .start = start,
                          .max_rows = std::clamp<std::uint32_t>(request.limit, 1, kMaxScanRows)};
  Result<ShardPage> page = ReadPage(view, bounds, now, mode);
  if (!page) return page.error();
  return ScanResult{std::move(page->rows), !page->next};
}

}  // namespace decree::store

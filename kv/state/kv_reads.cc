#include "kv/state/kv_reads.h"

#include <algorithm>
#include <utility>

#include "kv/state/kv_rows.h"

namespace decree::store {
namespace {

constexpr std::size_t kScanPageBytes = std::size_t{4} << 20;  // well below the frame limit
constexpr std::uint32_t kScanPageRows = 10'000;
// A short scan costs less than handing it to another thread. Expired rows count.
constexpr std::size_t kShortScanRows = 128;
constexpr std::size_t kShortScanBytes = std::size_t{256} << 10;

}  // namespace

Result<ReadResult> ToReadResult(const StoredRow& row, WallMs now) {
  if (!row) return row.error();
  if (!*row) return Errc::kNotFound;
  const Result<DataRow> data = ParseDataValue(**row);
  if (!data) return data.error();
  if (HasExpired(data->expires_at_ms, now)) return Errc::kNotFound;
  return ReadResult{std::string(data->value), data->version, data->expires_at_ms};
}

Result<ReadManyResult> ReadKeys(const std::function<StoredRow(std::string_view)>& get,
                                const ReadManyRequest& request, WallMs now) {
  ReadManyResult result;
  std::size_t bytes = 0;
  for (const std::string& key : request.keys) {
    Result<ReadResult> row = ToReadResult(get(DataKey(key)), now);
    const bool absent = !row && row.error() == Errc::kNotFound;
    if (!row && !absent) return row.error();
    result.rows.push_back(absent ? ReadResult{} : std::move(*row));
    bytes += result.rows.back().value.size();
    if (bytes >= kMaxReadBytes) break;
  }
  return result;
}

Result<ScanResult> ScanPage(const RowView& view, const ScanRequest& request, WallMs now,
                            ReadMode mode) {
  const std::string prefix = DataKey(request.prefix);
  const std::string after = DataKey(request.after);
  const std::size_t limit = std::clamp<std::uint32_t>(request.limit, 1, kScanPageRows);
  const std::unique_ptr<RowCursor> cursor =
      view.NewPrefixCursor({prefix, mode, /*fill_cache=*/limit <= kShortScanRows});
  ScanResult page;
  std::size_t bytes = 0;
  std::size_t visited = 0;
  for (cursor->Seek(std::max(prefix, after)); cursor->Valid(); cursor->Next()) {
    if (!cursor->key().starts_with(prefix)) break;
    if (!request.after.empty() && cursor->key() == after) continue;
    const Result<DataRow> row = ParseDataValue(cursor->value());
    if (!row) return row.error();
    const bool expired = HasExpired(row->expires_at_ms, now);
    if (!expired && (page.rows.size() == limit || bytes >= kScanPageBytes)) return page;
    const bool is_long = ++visited > kShortScanRows || bytes + row->value.size() > kShortScanBytes;
    if (is_long && mode == ReadMode::kNonBlocking) return Errc::kBusy;
    if (expired) continue;
    bytes += cursor->key().size() + row->value.size();
    page.rows.push_back(
        {std::string(cursor->key().substr(1)), std::string(row->value), row->version});
  }
  if (!cursor->status()) return cursor->status().error();
  page.complete = true;
  return page;
}

}  // namespace decree::store

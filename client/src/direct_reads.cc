#include "client/src/direct_reads.h"

#include <algorithm>
#include <utility>

#include "client/src/boot_time.h"
#include "client/src/call.h"
#include "kv/api/limits.h"
#include "kv/base/check.h"
#include "kv/base/process_exit.h"
#include "kv/routing/cache/cache_table.h"

namespace decree::detail {
namespace {

bool AreValid(const ReadOptions& options) {
  return options.timeout.count() >= 0 && CheckRetry(options.retry);
}

bool MayReadHere(const ClientBackend& backend, const ReadOptions& options) {
  return AreValid(options) && !backend.OnOwnThread() && !IsExiting();
}

bool IsValidKey(std::string_view key) { return !key.empty() && key.size() <= kMaxKeyBytes; }

Result<Value> ValueOrNotFound(std::string_view key, ReadResult&& row) {
  if (row.version == 0) return KeyNotFound(key);
  return ValueOf(std::move(row));
}

}  // namespace

std::optional<Result<Value>> GetCached(const CacheTable& cache, std::string_view key,
                                       const ReadOptions& options) {
  ReadResult row;
  if (!AreValid(options) || !cache.Find(key, client::BootTime, row)) return std::nullopt;
  return ValueOrNotFound(key, std::move(row));
}

std::optional<Result<Value>> GetHere(ClientBackend& backend, std::string_view key,
                                     const ReadOptions& options) {
  if (!IsValidKey(key) || !MayReadHere(backend, options)) return std::nullopt;
  ReadResult row;
  const CacheTable* const cache = backend.Cache();
  if (cache != nullptr && cache->Find(key, client::BootTime, row)) {
    return ValueOrNotFound(key, std::move(row));
  }
  const bool stale = ConsistencyOf(options) == Consistency::kStale;
  if (stale ? !backend.ReadStaleHere(key, row) : !backend.ReadHere(key, row)) return std::nullopt;
  return ValueOrNotFound(key, std::move(row));
}

std::optional<ScanPage> ScanHere(ClientBackend& backend, const ScanOptions& options,
                                 std::vector<Row> spare) {
  const Result<Operation> scan = MakeScan(ScanCall{options});
  if (!scan || !MayReadHere(backend, options.read)) return std::nullopt;
  constexpr std::uint32_t kExpectedRows = 64;
  ScanPage page{std::move(spare)};
  page.rows.reserve(std::min(options.limit, kExpectedRows));
  std::size_t count = 0;
  const auto complete = backend.ScanHere(*scan->range, [&](const ScanRowView& found) {
    if (count == page.rows.size()) page.rows.emplace_back();
    Row& row = page.rows[count++];
    row.key = found.key;
    row.value = found.value;
    // Otherwise each row would in time hold room for the largest value.
    if (row.value.capacity() / 2 > row.value.size()) row.value.shrink_to_fit();
    row.version = Version{found.version};
    row.expires_at = ExpiryOf(found.expires_at_ms);
  });
  if (!complete) return std::nullopt;
  page.rows.resize(count);
  page.complete = *complete;
  return page;
}

std::optional<std::uint64_t> CountHere(ClientBackend& backend, const ScanOptions& options) {
  const Result<Operation> count = MakeCount({options});
  if (!count || !MayReadHere(backend, options.read)) return std::nullopt;
  return backend.CountHere(*count->range);
}

std::vector<Result<Value>> MultiGetHereOr(ClientBackend& backend, std::vector<std::string> keys,
                                          const ReadOptions& options, const RequestKeys& request) {
  std::vector<std::optional<ReadResult>> rows;
  if (MayReadHere(backend, options) && std::ranges::all_of(keys, IsValidKey)) {
    backend.ReadManyHere(keys, ConsistencyOf(options), rows);
  }
  if (rows.empty()) return request(std::move(keys));
  DECREE_CHECK(rows.size() == keys.size());
  std::vector<std::string> others;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (!rows[i]) others.push_back(std::move(keys[i]));
  }
  std::vector<Result<Value>> requested;
  if (!others.empty()) requested = request(std::move(others));
  std::vector<Result<Value>> values;
  values.reserve(rows.size());
  std::size_t next = 0;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    std::optional<ReadResult>& row = rows[i];
    values.push_back(row ? ValueOrNotFound(keys[i], *std::move(row))
                         : std::move(requested.at(next++)));
  }
  return values;
}

}  // namespace decree::detail

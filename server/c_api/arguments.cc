#include "server/c_api/arguments.h"

#include <algorithm>
#include <cstring>
#include <string>

#include "kv/api/limits.h"
#include "kv/api/scan_shards.h"
#include "server/c_api/errors.h"

namespace decree::c_api {
namespace {

// A larger struct_size is taken for uninitialised memory.
constexpr std::size_t kMaxOptionsBytes = 1024;

Result<std::string_view> ToBytes(const char* data, std::size_t size, std::string_view name,
                                 std::size_t limit) {
  if (size == 0) return std::string_view("");
  if (data == nullptr) return NullArgument(name);
  if (size > limit) {
    return Error(Errc::kTooLarge, "the " + std::string(name) + " has " + std::to_string(size) +
                                      " bytes; the limit is " + std::to_string(limit));
  }
  return std::string_view(data, size);
}

// Accepts the struct of a newer header if the fields unknown here are zero. `first_size` is the
// struct's size in the first release that had it; fields appended since then default to zero.
template <class Options>
Result<Options> CopyOptions(const Options* given, std::size_t first_size, std::uint32_t flags) {
  Options copy{};
  if (given == nullptr) return copy;
  const std::size_t size = given->struct_size;
  const Status sized = CheckStructSize(size, first_size, sizeof(Options), "options");
  if (!sized) return sized.error();
  const std::size_t known = std::min(size, sizeof(Options));
  const auto* bytes = reinterpret_cast<const char*>(given);
  if (std::any_of(bytes + known, bytes + size, [](char byte) { return byte != 0; })) {
    return Error(Errc::kInvalidArgument, "the options set a field that needs a newer library");
  }
  std::memcpy(&copy, given, known);
  if (const std::uint32_t other = copy.flags & ~flags; other != 0) {
    return Error(Errc::kInvalidArgument,
                 "flags " + std::to_string(other) + " are not valid in these options");
  }
  return copy;
}

ReadOptions ToReadOptions(std::uint32_t timeout_ms, std::uint32_t flags) {
  ReadOptions options{.timeout = std::chrono::milliseconds(timeout_ms)};
  if ((flags & DECREE_PER_SHARD) != 0) options.consistency = Consistency::kPerShard;
  if ((flags & DECREE_STALE) != 0) options.consistency = Consistency::kStale;
  return options;
}

}  // namespace

Result<std::string_view> ToKey(const char* data, std::size_t size, std::string_view name) {
  return ToBytes(data, size, name, kMaxKeyBytes);
}

Result<std::string_view> ToValue(const char* data, std::size_t size) {
  return ToBytes(data, size, "value", kMaxValueBytes);
}

Result<std::chrono::milliseconds> ToTtl(std::uint64_t ttl_ms) {
  static_assert(DECREE_KEEP_TTL == kKeepTtlMs);
  if (ExceedsMaxTtl(ttl_ms)) {
    return Error(Errc::kInvalidArgument, "ttl_ms is " + std::to_string(ttl_ms) + "; the limit is " +
                                             std::to_string(kMaxTtlMs));
  }
  return std::chrono::milliseconds(static_cast<std::int64_t>(ttl_ms));
}

Result<std::chrono::system_clock::time_point> ToTime(std::int64_t unix_ms, std::string_view name) {
  using Time = std::chrono::system_clock::time_point;
  if (unix_ms < 0) return Error(Errc::kInvalidArgument, std::string(name) + " is negative");
  // The clock's range ends in the year 2262.
  constexpr auto kLatest = std::chrono::floor<std::chrono::milliseconds>(Time::duration::max());
  return Time(std::min(std::chrono::milliseconds(unix_ms), kLatest));
}

Status CheckStructSize(std::size_t size, std::size_t first_size, std::size_t own_size,
                       std::string_view name) {
  if (size >= first_size && size <= kMaxOptionsBytes) return {};
  return Error(Errc::kInvalidArgument,
               "struct_size of the " + std::string(name) + " is " + std::to_string(size) +
                   "; set it to the size of the struct, " + std::to_string(own_size));
}

Result<ReadOptions> ToOptions(const decree_read_options_t* given) {
  const auto from = CopyOptions(given, offsetof(decree_read_options_t, flags) + sizeof(uint32_t),
                                DECREE_STALE | DECREE_PER_SHARD);
  if (!from) return from.error();
  return ToReadOptions(from->timeout_ms, from->flags);
}

Result<WriteOptions> ToOptions(const decree_write_options_t* given) {
  const auto from =
      CopyOptions(given, offsetof(decree_write_options_t, idempotency_key) + sizeof(char*),
                  DECREE_IF_ABSENT | DECREE_IF_PRESENT | DECREE_IF_VERSION | DECREE_TTL_IF_NEW);
  if (!from) return from.error();
  const auto ttl = ToTtl(from->ttl_ms);
  if (!ttl) return ttl.error();
  WriteOptions options;
  options.timeout = std::chrono::milliseconds(from->timeout_ms);
  ((from->flags & DECREE_TTL_IF_NEW) != 0 ? options.ttl_if_new : options.ttl) = *ttl;
  if (from->if_version != 0 || (from->flags & DECREE_IF_VERSION) != 0) {
    options.if_version = Version{from->if_version};
  }
  options.if_absent = (from->flags & DECREE_IF_ABSENT) != 0;
  options.if_present = (from->flags & DECREE_IF_PRESENT) != 0;
  if (from->idempotency_key != nullptr) options.idempotency_key = from->idempotency_key;
  return options;
}

Result<ScanOptions> ToOptions(const decree_scan_options_t* given) {
  const auto from =
      CopyOptions(given, offsetof(decree_scan_options_t, page_rows) + sizeof(size_t),
                  DECREE_REVERSE | DECREE_KEYS_ONLY | DECREE_STALE | DECREE_PER_SHARD);
  if (!from) return from.error();
  const auto prefix = ToKey(from->prefix, from->prefix_size, "prefix");
  if (!prefix) return prefix.error();
  const auto start = ToKey(from->start, from->start_size, "start");
  if (!start) return start.error();
  const auto end = ToKey(from->end, from->end_size, "end");
  if (!end) return end.error();
  if (from->page_rows > kMaxScanRows) {
    return Error(Errc::kInvalidArgument, "page_rows is " + std::to_string(from->page_rows) +
                                             "; the limit is " + std::to_string(kMaxScanRows));
  }
  ScanOptions options;
  options.prefix = *prefix;
  options.start = *start;
  options.end = *end;
  if (from->page_rows != 0) options.limit = static_cast<std::uint32_t>(from->page_rows);
  options.keys_only = (from->flags & DECREE_KEYS_ONLY) != 0;
  options.reverse = (from->flags & DECREE_REVERSE) != 0;
  options.read = ToReadOptions(from->timeout_ms, from->flags);
  return options;
}

Result<SnapshotOptions> ToOptions(const decree_snapshot_options_t* given) {
  const auto from =
      CopyOptions(given, offsetof(decree_snapshot_options_t, ttl_ms) + sizeof(uint64_t), 0);
  if (!from) return from.error();
  const auto prefix = ToKey(from->prefix, from->prefix_size, "prefix");
  if (!prefix) return prefix.error();
  const auto ttl = ToTtl(from->ttl_ms);
  if (!ttl) return ttl.error();
  return SnapshotOptions{std::string(*prefix), *ttl, std::chrono::milliseconds(from->timeout_ms)};
}

Result<BatchOptions> ToOptions(const decree_batch_options_t* given) {
  const auto from =
      CopyOptions(given, offsetof(decree_batch_options_t, idempotency_key) + sizeof(char*), 0);
  if (!from) return from.error();
  BatchOptions options;
  options.timeout = std::chrono::milliseconds(from->timeout_ms);
  if (from->idempotency_key != nullptr) options.idempotency_key = from->idempotency_key;
  return options;
}

Result<RestoreOptions> ToOptions(const decree_restore_options_t* given) {
  const auto from = CopyOptions(given, offsetof(decree_restore_options_t, scratch) + sizeof(char*),
                                DECREE_RESUME | DECREE_ACCEPT_LOSS | DECREE_OVERWRITE);
  if (!from) return from.error();
  const auto at = ToTime(from->at_ms, "at_ms");
  if (!at) return at.error();
  const auto prefix = ToKey(from->prefix, from->prefix_size, "prefix");
  if (!prefix) return prefix.error();
  RestoreOptions options;
  options.resume = (from->flags & DECREE_RESUME) != 0;
  options.accept_loss = (from->flags & DECREE_ACCEPT_LOSS) != 0;
  options.overwrite = (from->flags & DECREE_OVERWRITE) != 0;
  if (from->at_ms != 0) options.at = *at;
  if (from->prefix != nullptr) options.prefix = *prefix;
  if (from->scratch != nullptr) options.scratch = from->scratch;
  return options;
}

}  // namespace decree::c_api

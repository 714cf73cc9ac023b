// Read snapshots. Their scans are in iterator.cc.
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "decree/c.h"
#include "server/c_api/get_row.h"

namespace decree::c_api {
extern "C" {

int decree_snapshot_take(decree_t* db, const decree_snapshot_options_t* options,
                         decree_snapshot_t** snapshot, decree_error_t** error) {
  SetOutput(snapshot, nullptr);
  return Guard(Effect::kNone, error, [&]() -> Status {
    if (db == nullptr) return NullArgument("db");
    if (snapshot == nullptr) return NullArgument("snapshot");
    const auto take = ToOptions(options);
    if (!take) return take.error();
    auto taken = db->client.TakeSnapshot(*take);
    if (!taken) return taken.error();
    *snapshot = new decree_snapshot_t{*std::move(taken)};
    return {};
  });
}

int decree_snapshot_get(const decree_snapshot_t* snapshot, const char* key, size_t key_size,
                        const decree_read_options_t* options, decree_row_t** row,
                        decree_error_t** error) {
  SetOutput(row, nullptr);
  return Guard(Effect::kNone, error, [&]() -> Status {
    if (snapshot == nullptr) return NullArgument("snapshot");
    return GetOwnedRow(snapshot->reads, key, key_size, options, row);
  });
}

int decree_snapshot_multi_get(const decree_snapshot_t* snapshot, const char* const* keys,
                              const size_t* key_sizes, size_t count,
                              const decree_read_options_t* options, decree_results_t** results,
                              decree_error_t** error) {
  SetOutput(results, nullptr);
  return Guard(Effect::kNone, error, [&]() -> Status {
    if (snapshot == nullptr) return NullArgument("snapshot");
    if (results == nullptr) return NullArgument("results");
    if (count != 0 && keys == nullptr) return NullArgument("keys");
    if (count != 0 && key_sizes == nullptr) return NullArgument("key_sizes");
    const auto read = ToOptions(options);
    if (!read) return read.error();
    std::vector<std::string> names;
    for (size_t i = 0; i < count; ++i) {
      const auto name = ToKey(keys[i], key_sizes[i]);
      if (!name) return name.error();
      names.emplace_back(*name);
    }
    std::vector<Result<Value>> values = snapshot->reads.MultiGet(names, *read);
    auto rows = std::make_unique<decree_results_t>();
    for (size_t i = 0; i < count; ++i) {
      Result<Value>& found = values[i];
      if (found) {
        rows->rows.emplace_back(names[i], std::move(found->value), found->version,
                                found->expires_at);
      } else if (found.error() == Errc::kNotFound) {
        rows->rows.emplace_back(names[i], std::nullopt, Version(), std::nullopt);
      } else {
        return found.error();
      }
    }
    *results = rows.release();
    return {};
  });
}

int decree_snapshot_count(const decree_snapshot_t* snapshot, const decree_scan_options_t* options,
                          uint64_t* count, decree_error_t** error) {
  SetOutput(count, 0);
  return Guard(Effect::kNone, error, [&]() -> Status {
    if (snapshot == nullptr) return NullArgument("snapshot");
    if (count == nullptr) return NullArgument("count");
    const auto range = ToOptions(options);
    if (!range) return range.error();
    const auto counted = snapshot->reads.Count(*range);
    if (!counted) return counted.error();
    *count = *counted;
    return {};
  });
}

void decree_snapshot_free(decree_snapshot_t* snapshot) { delete snapshot; }

}  // extern "C"
}  // namespace decree::c_api

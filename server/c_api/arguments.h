// Validates the arguments of the C API and converts them to those of the C++ API.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "decree/c.h"
#include "decree/client.h"
#include "decree/node.h"

namespace decree::c_api {

// Both check the size before any byte is read.
Result<std::string_view> ToKey(const char* data, std::size_t size, std::string_view name = "key");
Result<std::string_view> ToValue(const char* data, std::size_t size);
Result<std::chrono::milliseconds> ToTtl(std::uint64_t ttl_ms);
Result<std::chrono::system_clock::time_point> ToTime(std::int64_t unix_ms, std::string_view name);
// `first_size` is the struct's size in the first release that had it.
Status CheckStructSize(std::size_t size, std::size_t first_size, std::size_t own_size,
                       std::string_view name);

// Null selects the defaults.
Result<ReadOptions> ToOptions(const decree_read_options_t* given);
Result<WriteOptions> ToOptions(const decree_write_options_t* given);
Result<ScanOptions> ToOptions(const decree_scan_options_t* given);
Result<BatchOptions> ToOptions(const decree_batch_options_t* given);
Result<SnapshotOptions> ToOptions(const decree_snapshot_options_t* given);
Result<RestoreOptions> ToOptions(const decree_restore_options_t* given);

}  // namespace decree::c_api

// Validates the arguments of the C API and converts them to those of the C++ API.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "decree/c.h"
#include "decree/client.h"

namespace decree::c_api {

// Both check the size before any byte is read.
Result<std::string_view> ToKey(const char* data, std::size_t size, std::string_view name = "key");
Result<std::string_view> ToValue(const char* data, std::size_t size);
Result<std::chrono::milliseconds> ToTtl(std::uint64_t ttl_ms);

// Null selects the defaults.
Result<ReadOptions> ToOptions(const decree_read_options_t* given);
Result<WriteOptions> ToOptions(const decree_write_options_t* given);
Result<ScanOptions> ToOptions(const decree_scan_options_t* given);
Result<BatchOptions> ToOptions(const decree_batch_options_t* given);
Result<SnapshotOptions> ToOptions(const decree_snapshot_options_t* given);

}  // namespace decree::c_api

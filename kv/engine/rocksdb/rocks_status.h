// Translates RocksDB's statuses into Decree's errors.
#pragma once

#include <rocksdb/status.h>

#include <string>

#include "decree/result.h"

namespace decree::store {

// `path` is named in the detail. Whatever is not a full disk, a passing shortage (kBusy) or a
// failed call means that stored bytes are not what they should be.
Error RocksError(const rocksdb::Status& status, const std::string& path);
Status ToStatus(const rocksdb::Status& status, const std::string& path);

}  // namespace decree::store

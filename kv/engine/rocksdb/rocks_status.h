// Translates RocksDB's statuses into Decree's errors. RocksDB keeps an errno only as text, and some
// of its layers change a status's code, so the file layer marks its statuses in their text too.
#pragma once

#include <rocksdb/io_status.h>
#include <rocksdb/status.h>

#include <string>
#include <string_view>

#include "decree/result.h"
#include "kv/fs/error_class.h"

namespace decree::store {

class RowsUse;

// These begin the statuses that the file layer makes.
inline constexpr std::string_view kFailedSyncText = "a sync failed";
inline constexpr std::string_view kFailedTableReadText = "cannot read";
inline constexpr std::string_view kTableWithoutSpaceText = "no space for a table file";

// Of a status that is not OK.
ErrorClass ClassifyStatus(FileCall call, const rocksdb::Status& status);
bool IsTransient(const rocksdb::Status& status);
bool IsFailedTableRead(const rocksdb::Status& status);
bool IsTableWithoutSpace(const rocksdb::Status& status);

// RocksDB repeats a flush or compaction after a retryable error, and stops the database after any
// other. This marks the transient ones.
rocksdb::IOStatus RetryableIfTransient(rocksdb::IOStatus status);

// `path` is named in the detail. Whatever is not a full disk, a passing shortage (kBusy) or a
// failed call means that stored bytes are not what they should be.
Error RocksError(const rocksdb::Status& status, const std::string& path);
Status ToStatus(const rocksdb::Status& status, const std::string& path);
// The same for an operation that writes files, whose kIo takes the disk out. A failed read of a
// table has lost no write, so here it is kBusy.
Status ToWriteStatus(const rocksdb::Status& status, const std::string& path);

// For work that both reads and writes: only a file that it could not read is damage.
void ReportIfUnreadable(RowsUse& use, const rocksdb::Status& status, const std::string& path);

}  // namespace decree::store

// Writes rows straight into table files and adds those to a database, past its memtable. Data rows
// that replace none and arrived sorted get a file of their own, which no compaction rewrites
// (rocks_last_level.h).
#pragma once

#include <rocksdb/db.h>

#include <functional>
#include <span>
#include <string>

#include "kv/engine/engine.h"
#include "kv/engine/rocksdb/rocks_shared.h"

namespace decree::store {

// `rows` are in key order, with one change for each key. False if they need blob files.
bool CanIngest(std::span<const RowChange> rows);

using FailedReadListener = std::function<void(const rocksdb::Status&)>;

// Atomic, and durable when it returns. The memtables must be empty. `staging` is a directory on the
// database's file system. After a failure, a restart finds all of the rows or none. Aborted: a
// table cannot be read, and nothing has changed. `on_failed_read` hears why.
rocksdb::Status IngestRows(rocksdb::DB& db, RocksShared& shared, std::span<const RowChange> rows,
                           bool arrived_sorted, const std::string& staging,
                           const FailedReadListener& on_failed_read);

}  // namespace decree::store

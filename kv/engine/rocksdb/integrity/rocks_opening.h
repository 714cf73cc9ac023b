// The one way to open the rows of a replica, and the check behind it.
//
// RocksDB takes a cut or damaged manifest for a torn write, and opens an earlier state. A writable
// instance then deletes the later tables. So each opening is compared with what the rows are known
// to hold, and a read-only instance always comes first.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>

#include "kv/engine/rocksdb/database/rocks_database.h"

namespace decree::store {

struct RowsState {
  Slot applied;                                 // at least
  std::optional<std::set<std::string>> tables;  // exactly, by name; none: they are not known
};

// Including its unflushed rows. The slot is 0 if a damaged table hides it.
RowsState StateOf(const std::shared_ptr<RocksDatabase>& database);

struct RowsDirectory {
  std::string path;
  std::shared_ptr<RocksShared> shared;
  std::shared_ptr<RowsUse> use;
  std::shared_ptr<CurrentFilter> filter;
};

// kCorruption names the file, and the directory is then unchanged. Other errors are those of
// OpenRocksDatabase.
Result<std::shared_ptr<RocksDatabase>> OpenStoredRows(const RowsDirectory& rows, RocksAccess access,
                                                      const RowsState& expected);

// Whether the directory would open with the tables that the database has now. kBusy: they keep
// changing. No other instance of the directory may be writable.
Status CheckManifest(const RocksDatabase& database);

// Whether a checkpoint of the database opens with all its tables, and has reached `applied`.
Status CheckCheckpoint(const RocksDatabase& database, const std::string& checkpoint, Slot applied);

}  // namespace decree::store

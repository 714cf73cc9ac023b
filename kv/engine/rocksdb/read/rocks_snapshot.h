// A checkpoint of a RocksDB as files: hard links in a directory of its own, removed with the
// object; and whether files that arrived from such a one are whole.
#pragma once

#include <memory>
#include <string>

#include "kv/engine/engine.h"
#include "kv/engine/rocksdb/integrity/rocks_checksum.h"
#include "kv/fs/files.h"

namespace decree::store {

class BackgroundPool;
class RocksDatabase;
class RocksShared;

// Freezes what is flushed of the database into the directory, which must not exist. kCorruption:
// the copy lacks a live table, or ends below `applied`. The database's RowsUse hears of that, and
// if a file is missing, cannot be read, or is read in order and does not match its checksum.
Result<std::shared_ptr<SnapshotSource>> FreezeRocks(RocksDatabase& database, Slot applied,
                                                    const std::string& directory,
                                                    std::shared_ptr<BackgroundPool> removals);

// Whether the files of a directory open as rows and all their bytes are those that the manifest has
// checksums of. `sums` holds what was computed as the bytes arrived; tables without one are read.
// Changes nothing.
Status CheckRocksFiles(const std::string& path, const RocksShared& shared,
                       const FileChecksums& sums);

}  // namespace decree::store

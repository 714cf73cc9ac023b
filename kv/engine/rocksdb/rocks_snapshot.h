// A checkpoint of a RocksDB as files: hard links in a directory of its own, removed with the
// object; and whether files that arrived from such a one are whole.
#pragma once

#include <memory>
#include <string>

#include "kv/engine/engine.h"
#include "kv/engine/rocksdb/rocks_checksum.h"
#include "kv/fs/files.h"

namespace rocksdb {
class DB;
}

namespace decree::store {

class BackgroundPool;
class RocksShared;
class RowsUse;

// Freezes what is flushed of the database into the directory, which must not exist. `use` hears
// if a file is missing, cannot be read, or is read in order and does not match its checksum.
Result<std::shared_ptr<SnapshotSource>> FreezeRocks(rocksdb::DB& db, const std::string& directory,
                                                    std::shared_ptr<Files> files,
                                                    std::shared_ptr<BackgroundPool> removals,
                                                    std::shared_ptr<RowsUse> use);

// Whether the files of a directory open as rows and all their bytes are those that the manifest has
// checksums of. `sums` holds what was computed as the bytes arrived; tables without one are read.
// Changes nothing.
Status CheckRocksFiles(const std::string& path, const RocksShared& shared,
                       const FileChecksums& sums);

}  // namespace decree::store

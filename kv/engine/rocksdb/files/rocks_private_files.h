// RocksDB creates what everybody may read. Its own switch for that would affect the whole process.
#pragma once

#include <rocksdb/file_system.h>

#include <memory>

namespace decree::store {

// Makes each new file and directory private. `target` must be backed by the system's file system.
std::shared_ptr<rocksdb::FileSystem> WithPrivateFiles(
    const std::shared_ptr<rocksdb::FileSystem>& target);

}  // namespace decree::store

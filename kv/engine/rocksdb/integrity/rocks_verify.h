// Compares a database's tables and blob files with its manifest. Corruption means that a file is
// missing or wrong. A call that fails keeps its own status, because it says nothing of the bytes.
#pragma once

#include <rocksdb/db.h>

#include <functional>
#include <string_view>

namespace decree::store {

// Only their sizes. DB::Open checks no blob file, and from RocksDB 10.5 on only some of the tables.
rocksdb::Status CheckDataFiles(rocksdb::DB& db);

// Also reads every byte. DB::VerifyFileChecksums would report a failed read as corruption.
// It reads only the files whose names `wanted` accepts.
using FileFilter = std::function<bool(std::string_view name)>;
rocksdb::Status VerifyDataFiles(rocksdb::DB& db, const FileFilter& wanted = nullptr);

}  // namespace decree::store

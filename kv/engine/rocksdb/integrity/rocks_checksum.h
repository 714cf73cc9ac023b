// A checksum over each whole table file, kept in the manifest. The checksums of a table's blocks do
// not cover its last bytes, which say how blocks are checksummed: one flipped bit there, and none
// of them is checked any more.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "decree/result.h"
#include "kv/base/file_checksum.h"

namespace rocksdb {
class DB;
class FileChecksumGenFactory;
}  // namespace rocksdb

namespace decree::store {

std::shared_ptr<rocksdb::FileChecksumGenFactory> WholeFileChecksums();  // XXH3-64

// File name -> checksum, of the live tables and blob files, as the manifest has them.
using FileChecksums = std::map<std::string, std::string>;
Result<FileChecksums> ChecksumsOf(rocksdb::DB& db, const std::string& path);

}  // namespace decree::store

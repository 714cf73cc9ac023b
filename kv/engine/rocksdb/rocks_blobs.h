// Large rows are stored in blob files, which compactions do not rewrite (docs/storage-formats.md,
// "Blob files").
#pragma once

#include <rocksdb/db.h>

#include <cstddef>
#include <cstdint>
#include <vector>

namespace decree::store {

// Rows of at least this size go into blob files.
inline constexpr std::uint64_t kMinBlobBytes = std::uint64_t{8} << 10;

struct BlobFileUsage {
  std::uint64_t live_bytes = 0;
  std::uint64_t garbage_bytes = 0;  // as far as compactions have found it
};

// How many of the files, which are ordered oldest first, are worth rewriting. A collection also
// rewrites all `table_bytes`.
std::size_t CountBlobFilesToCollect(const std::vector<BlobFileUsage>& files,
                                    std::uint64_t table_bytes);

// The same for a database, as a value for blob_garbage_collection_age_cutoff. 0: none.
double BlobShareToCollect(rocksdb::DB& db);

// The database's current blob files, oldest first.
std::vector<rocksdb::BlobMetaData> BlobFilesOf(rocksdb::DB& db);

// The size of the current tables and blob files.
std::uint64_t LiveFileBytes(rocksdb::DB& db);

// Corruption if a blob file is missing or has the wrong size. DB::Open checks only the tables.
rocksdb::Status CheckBlobFiles(rocksdb::DB& db);

}  // namespace decree::store

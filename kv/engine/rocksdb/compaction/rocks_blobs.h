// Large rows are stored in blob files, which compactions do not rewrite
// (docs/internals/storage-formats.md, "Blob files").
#pragma once

#include <rocksdb/db.h>

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "kv/engine/engine.h"

namespace decree::store {

// While it exists, this thread cannot read a row from a blob file. An iterator of RocksDB 7.8 loads
// every blob that it stops at, and has no option against that. But if the read fails, it still
// tells the key, and a seek lets it go on.
class BlobDeferral {
 public:
  explicit BlobDeferral(bool active);
  ~BlobDeferral();
  BlobDeferral(const BlobDeferral&) = delete;
  BlobDeferral& operator=(const BlobDeferral&) = delete;

  std::size_t bytes() const;  // of the read that has failed for that reason; 0: none has

  // Called before each read of a file. True: the read must fail.
  static bool Defers(std::string_view path, std::size_t bytes);
};

struct BlobFileUsage {
  std::uint64_t live_bytes = 0;
  std::uint64_t garbage_bytes = 0;  // as far as compactions have found it
};

// How many of the files, which are ordered oldest first, are worth rewriting. A collection also
// rewrites all `table_bytes`.
std::size_t CountBlobFilesToCollect(const std::vector<BlobFileUsage>& files,
                                    std::uint64_t table_bytes);

// The same for a database.
std::size_t CountBlobFilesToCollect(rocksdb::DB& db);

// Whether a sixteenth of the blob files is known to be garbage.
bool HasMuchBlobGarbage(rocksdb::DB& db);

// A compaction frees no blob file before it has copied all of them, and the disk's reserve is
// bounded. So the oldest `count` files are rewritten in groups, which take at most half of
// `spare_bytes` if they can. Returns the number of each group's last file; 0 for the only group if
// there are no files.
std::vector<std::uint64_t> GroupBlobFiles(const std::vector<rocksdb::BlobMetaData>& files,
                                          std::size_t count,
                                          std::uint64_t spare_bytes = UINT64_MAX);

// The blob_garbage_collection_age_cutoff that covers the files up to `last_file`.
double BlobAgeCutoff(const std::vector<rocksdb::BlobMetaData>& files, std::uint64_t last_file);

// The database's current blob files, oldest first.
std::vector<rocksdb::BlobMetaData> BlobFilesOf(rocksdb::DB& db);

// The size of the current tables and blob files.
std::uint64_t LiveFileBytes(rocksdb::DB& db);

// RocksDB does not say which blob file is damaged, but it fails right after reading that file. So
// the file system notes each thread's last table or blob file.
void NoteDataFileAccess(std::string_view path);
// Call it on the thread whose read or compaction has just failed.
rocksdb::Status WithBlobFileName(const rocksdb::Status& status, const std::string& directory);

}  // namespace decree::store

// What a replica's files hold. Compared with the replica's own count of its keys, this shows how
// much a compaction would free, whoever wrote the files and whatever has happened since.
#pragma once

#include <cstdint>

namespace decree::store {

struct FileContents {
  // Of data rows, including the versions that were replaced or deleted since.
  std::uint64_t rows = 0;
  std::uint64_t bytes = 0;  // of their keys and values, as MachineFacts::data_bytes counts them
  std::uint64_t largest_row_bytes = 0;
  // Of those rows, the ones in blob files. Only their compressed size is known.
  std::uint64_t blob_rows = 0;
  std::uint64_t blob_bytes = 0;
  // Tombstones, deleted rows of other kinds, and blobs to which no table refers any more.
  std::uint64_t known_garbage_bytes = 0;
};

}  // namespace decree::store

// RocksDB gives a file that it ingests into a new database the sequence number 0, and so the next
// snapshot gets that number too. Before RocksDB 9.10, a compaction beside such a snapshot deletes
// the file's rows; later versions keep them, but the snapshot sees newer writes. So no writable
// database stays at sequence number 0.
#pragma once

#include <rocksdb/db.h>

#include <string_view>

namespace decree::store {

// Deleting it raises the sequence number and changes nothing else. It sorts after every row, so
// that its table overlaps no data.
inline constexpr std::string_view kUnusedRowKey = "\xff\xff";

// True for a new database, and for one that release 0.6.0 has filled only by ingestion.
inline bool IsAtSequenceZero(const rocksdb::DB& db) { return db.GetLatestSequenceNumber() == 0; }

}  // namespace decree::store

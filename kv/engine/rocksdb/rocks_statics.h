// Keeps RocksDB from using its static objects after `exit` has destroyed them.
#pragma once

#include <memory>

namespace rocksdb {
class DB;
}

namespace decree::store {

// RocksDB creates some of them only when it first writes or opens a table. This does so in memory.
// They then outlive the exit handlers that the program registers later, which may still flush.
void CreateTableStatics();

// Closing needs RocksDB's static timer, so the database is leaked once maintenance has ended. Use
// this wherever the last owner may be a thread that still runs then.
void CloseRocks(std::unique_ptr<rocksdb::DB> db);

}  // namespace decree::store

// RocksDB creates some static objects only when it first writes or opens a table.
#pragma once

namespace decree::store {

// Creates them now, with a table in memory. They then outlive the exit handlers that the program
// registers later, which may still flush.
void CreateTableStatics();

}  // namespace decree::store

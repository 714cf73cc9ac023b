// After a retryable error, a thread of RocksDB repeats the flush. Before RocksDB 8.9, closing the
// database meanwhile can wait for that thread forever.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include <memory>

namespace decree::store {

// Add it to the listeners of one database.
std::shared_ptr<rocksdb::EventListener> NewRecoveryListener();

// Stops all background work of the database for good. Call it right before closing.
void EndErrorRecovery(rocksdb::DB& db);

}  // namespace decree::store

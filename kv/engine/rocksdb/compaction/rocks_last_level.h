// RocksDB ingests a file that overlaps nothing into its last level, far below those that a database
// of this size uses. That spares a sorted load all compactions. But overwritten rows would stay
// there, and a manual compaction rewrites the newer rows once for each empty level. So the last
// level is lifted to its usual place when other writes have followed the load.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/version.h>

#include <atomic>
#include <string_view>

namespace decree::store {

// Whether a file with this range may go to the last level, if it overlaps no stored key. Only a new
// database qualifies, because each load that is lifted adds a level.
bool FitsLastLevel(rocksdb::DB& db, std::string_view first, std::string_view last);

bool IsLiftDue(rocksdb::DB& db);

// In these versions, a failed lift leaves its tables marked as being compacted.
inline constexpr bool kFailedLiftKeepsTables =
    ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 710 && ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR < 907;

// Moves the last level's files, if it has any. Only if all its first keys were written again are
// the tables around them rewritten. Flushes wait meanwhile, and it waits for the running
// compactions. No ingestion may run.
rocksdb::Status LiftLastLevel(rocksdb::DB& db, std::atomic<bool>& cancelled);

}  // namespace decree::store

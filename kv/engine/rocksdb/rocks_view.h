// Reads from a replica's RocksDB: single rows, and consistent views with their cursors.
#pragma once

#include <memory>
#include <string_view>

#include "kv/engine/engine.h"

namespace decree::store {

class RocksDatabase;

StoredRow GetRocksRow(const RocksDatabase& database, std::string_view key, ReadMode mode);
// The view and its cursors keep the database open.
std::unique_ptr<RowView> NewRocksView(std::shared_ptr<RocksDatabase> database);

}  // namespace decree::store

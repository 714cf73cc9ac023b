// Reads from a replica's RocksDB: single rows, and consistent views with their cursors.
#pragma once

#include <memory>
#include <span>
#include <string_view>

#include "kv/engine/engine.h"

namespace decree::store {

class RocksDatabase;

StoredRow GetRocksRow(const RocksDatabase& database, std::string_view key, ReadMode mode);
void TryGetRocksRows(const RocksDatabase& database, std::span<const std::string_view> keys,
                     const Engine::KeyVisitor& visit);
// The view and its cursors keep the database open. For `pinned`, see Engine::UnpinnedView.
std::unique_ptr<RowView> NewRocksView(std::shared_ptr<RocksDatabase> database, bool pinned = true);
// Of a read-only database. Its cursors leave out the tables with a damaged block, and so may show
// outdated rows. Null: it can leave out none. A table that does not open still fails a cursor.
Result<std::unique_ptr<RowView>> NewViewOfIntactTables(std::shared_ptr<RocksDatabase> database);

}  // namespace decree::store

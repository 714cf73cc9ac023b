// Each table has a property that counts its rows by kind (docs/internals/storage-formats.md), so
// that the contents of a database are known without reading its rows.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/table_properties.h>

#include <memory>

#include "kv/engine/file_contents.h"

namespace decree::store {

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> NewRowCounterFactory();

// It may read a block of each table. For a table without the property, it estimates the counts.
rocksdb::Status ReadFileContents(rocksdb::DB& db, FileContents* contents);

}  // namespace decree::store

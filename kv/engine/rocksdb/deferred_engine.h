// The rows of a replica that has no database yet (S6). They stay in memory until they are flushed
// or grow large. Then a background thread creates the database, and every call is passed on to it.
//
// Nothing was durable before a flush anyway. The log's trim record says that a database must exist,
// so a lost one is still detected (P9).
#pragma once

#include <functional>
#include <memory>

#include "kv/engine/engine.h"
#include "kv/engine/rocksdb/rocks_engine.h"

namespace decree::store {

// Creates the empty database under the same RowsUse. It may be called again after it failed.
using CreateEngine = std::function<Result<std::unique_ptr<Engine>>()>;

std::unique_ptr<Engine> NewDeferredEngine(CreateEngine create, EnginePools pools,
                                          std::shared_ptr<RowsUse> use);

}  // namespace decree::store

// The engine of a replica on a file disk: it passes each call to the layer of its LazyDatabase that
// holds the rows.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "kv/engine/engine.h"
#include "kv/engine/rocksdb/database/lazy_database.h"

namespace decree::store {

// The databases of a disk's engines. Thread-safe.
class LazyDatabases {
 public:
  void Add(LazyDatabase& database);
  void Remove(const LazyDatabase& database);
  void CloseIdle(std::chrono::nanoseconds now);  // cheap to call often

 private:
  std::mutex mutex_;
  std::map<std::string, LazyDatabase*> by_path_;
  std::chrono::nanoseconds next_pass_{};
};

// `all` lists the database for as long as the engine exists.
std::unique_ptr<Engine> NewLazyEngine(std::shared_ptr<LazyDatabase> database,
                                      std::shared_ptr<LazyDatabases> all);

}  // namespace decree::store

// Connects a replica's CompactionFilter to the compactions of its RocksDB instances.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>

#include "kv/engine/engine.h"

namespace rocksdb {
class CompactionFilterFactory;
}  // namespace rocksdb

namespace decree::store {

// Thread-safe.
class CurrentFilter {
 public:
  void Set(std::shared_ptr<const CompactionFilter> filter);
  std::shared_ptr<const CompactionFilter> Get() const;
  std::uint64_t version() const { return version_; }  // 0 until the first Set

 private:
  mutable std::mutex mutex_;
  std::shared_ptr<const CompactionFilter> filter_;
  std::atomic<std::uint64_t> version_{0};
};

std::shared_ptr<rocksdb::CompactionFilterFactory> NewFilterFactory(
    std::shared_ptr<const CurrentFilter> current);

}  // namespace decree::store

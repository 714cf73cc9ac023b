// Counts what RocksDB writes to tables, and how far it is behind, over all databases of a disk. Any
// thread.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>

namespace decree::store {

class RocksCounts : public rocksdb::EventListener {
 public:
  void OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo& flush) override {
    const auto& table = flush.table_properties;
    flushed_ += table.data_size + table.index_size + table.filter_size;
    LookAt(*db);
  }
  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& merge) override {
    compacted_ += merge.stats.total_output_bytes;
    LookAt(*db);
  }
  // The database was closed.
  void Forget(const rocksdb::DB* db) {
    std::lock_guard lock(mutex_);
    pending_.erase(db);
  }
  void CountStall() { ++stalls_; }
  void CountBackgroundRead() { ++background_reads_; }

  std::uint64_t flushed_bytes() const { return flushed_; }
  std::uint64_t compacted_bytes() const { return compacted_; }
  std::uint64_t stalls() const { return stalls_; }
  std::uint64_t background_reads() const { return background_reads_; }
  std::uint64_t pending_bytes() const {
    std::lock_guard lock(mutex_);
    std::uint64_t sum = 0;
    for (const auto& [db, bytes] : pending_) sum += bytes;
    return sum;
  }

 private:
  void LookAt(rocksdb::DB& db) {
    std::uint64_t bytes = 0;
    db.GetIntProperty(rocksdb::DB::Properties::kEstimatePendingCompactionBytes, &bytes);
    std::lock_guard lock(mutex_);
    if (bytes == 0) {
      pending_.erase(&db);
    } else {
      pending_[&db] = bytes;
    }
  }

  std::atomic<std::uint64_t> flushed_{0};
  std::atomic<std::uint64_t> compacted_{0};
  std::atomic<std::uint64_t> stalls_{0};
  std::atomic<std::uint64_t> background_reads_{0};
  mutable std::mutex mutex_;
  std::map<const rocksdb::DB*, std::uint64_t> pending_;  // of those that have any
};

}  // namespace decree::store

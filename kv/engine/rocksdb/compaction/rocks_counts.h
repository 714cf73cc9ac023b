// Counts what RocksDB writes to tables, and how far it is behind, over all databases of a disk. Any
// thread.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <utility>

#include "kv/engine/rocksdb/compaction/rocks_blobs.h"
#include "kv/engine/rocksdb/rocks_status.h"

namespace decree::store {

class RocksCounts : public rocksdb::EventListener {
 public:
  void OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo& flush) override {
    const auto& table = flush.table_properties;
    flushed_ += table.data_size + table.index_size + table.filter_size;
    for (const auto& blobs : flush.blob_file_addition_infos) flushed_ += blobs.total_blob_bytes;
    LookAt(*db);
  }
  void OnExternalFileIngested(rocksdb::DB* db,
                              const rocksdb::ExternalFileIngestionInfo& file) override {
    const auto& table = file.table_properties;
    flushed_ += table.data_size + table.index_size + table.filter_size;
    LookAt(*db);
  }
  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& merge) override {
    compacted_ += merge.stats.total_output_bytes + merge.stats.total_output_bytes_blob;
    LookAt(*db);
  }
  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& table) override {
    if (table.reason != rocksdb::TableFileCreationReason::kFlush) return;
    std::lock_guard lock(mutex_);
    refused_flushes_.erase(table.db_name);
    if (IsTableWithoutSpace(table.status)) refused_flushes_.insert(table.db_name);
  }
  // Its tables have changed, or it was opened.
  void LookAt(rocksdb::DB& db) {
    Tables tables;
    db.GetIntProperty(rocksdb::DB::Properties::kEstimatePendingCompactionBytes, &tables.pending);
    tables.bytes = LiveFileBytes(db);
    std::string level0;
    db.GetProperty(rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0", &level0);
    tables.level0 = std::strtoull(level0.c_str(), nullptr, 10);
    tables.large_level0 = CountLargeTables(db, tables.bytes);
    std::lock_guard lock(mutex_);
    pending_ += tables.pending - std::exchange(tables_[&db], tables).pending;
    FindLargest();
  }
  // The database was closed.
  void Forget(const rocksdb::DB* db) {
    std::lock_guard lock(mutex_);
    if (const auto known = tables_.extract(db)) pending_ -= known.mapped().pending;
    FindLargest();
  }
  void ForgetRefusedFlush(const std::string& path) {
    std::lock_guard lock(mutex_);
    refused_flushes_.erase(path);
  }
  void CountStall() { ++stalls_; }
  void CountBackgroundRead() { ++background_reads_; }
  void CountRowRead(std::chrono::nanoseconds took) {
    row_read_ns_ += took.count();
    ++row_reads_;
  }

  std::uint64_t flushed_bytes() const { return flushed_; }
  std::uint64_t compacted_bytes() const { return compacted_; }
  std::uint64_t stalls() const { return stalls_; }
  std::uint64_t background_reads() const { return background_reads_; }
  std::uint64_t row_reads() const { return row_reads_; }
  std::chrono::nanoseconds row_read_time() const { return std::chrono::nanoseconds(row_read_ns_); }
  std::uint64_t total_bytes() const { return total_; }  // of all databases
  std::uint64_t pending_bytes() const { return pending_; }
  std::uint64_t largest_database_bytes() const { return largest_; }
  std::uint64_t most_level0_tables() const { return most_level0_; }  // of any one database
  // Likewise, without the tables of a few rows that splits, moves and backups flush.
  std::uint64_t most_large_level0_tables() const { return most_large_level0_; }
  bool flush_lacks_space() const {
    std::lock_guard lock(mutex_);
    return !refused_flushes_.empty();
  }

 private:
  struct Tables {
    std::uint64_t bytes = 0;
    std::uint64_t pending = 0;  // bytes that are yet to be compacted
    std::uint64_t level0 = 0;
    std::uint64_t large_level0 = 0;
  };

  static std::uint64_t CountLargeTables(rocksdb::DB& db, std::uint64_t database_bytes) {
    const std::uint64_t small = std::min(std::uint64_t{2} << 20, database_bytes / 64);
    rocksdb::ColumnFamilyMetaData tables;
    db.GetColumnFamilyMetaData(&tables);
    return std::ranges::count_if(tables.levels.at(0).files,
                                 [small](const auto& table) { return table.size > small; });
  }

  void FindLargest() {
    std::uint64_t largest = 0;
    std::uint64_t total = 0;
    std::uint64_t most_level0 = 0;
    std::uint64_t most_large_level0 = 0;
    for (const auto& [db, tables] : tables_) {
      total += tables.bytes;
      largest = std::max(largest, tables.bytes);
      most_level0 = std::max(most_level0, tables.level0);
      most_large_level0 = std::max(most_large_level0, tables.large_level0);
    }
    most_large_level0_ = most_large_level0;
    total_ = total;
    largest_ = largest;
    most_level0_ = most_level0;
  }

  std::atomic<std::uint64_t> flushed_{0};
  std::atomic<std::uint64_t> compacted_{0};
  std::atomic<std::uint64_t> stalls_{0};
  std::atomic<std::uint64_t> background_reads_{0};
  std::atomic<std::uint64_t> row_reads_{0};
  std::atomic<std::int64_t> row_read_ns_{0};
  std::atomic<std::uint64_t> total_{0};
  std::atomic<std::uint64_t> largest_{0};
  std::atomic<std::uint64_t> most_level0_{0};
  std::atomic<std::uint64_t> most_large_level0_{0};
  std::atomic<std::uint64_t> pending_{0};  // summed over tables_
  mutable std::mutex mutex_;
  std::map<const rocksdb::DB*, Tables> tables_;
  std::set<std::string> refused_flushes_;  // databases whose last flush found no space
};

}  // namespace decree::store

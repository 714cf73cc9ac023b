// One replica of the floor program: a log that is overwritten in a circle, and a RocksDB without
// a log of its own. Nothing is ever recovered. Any failure ends the process.
#pragma once

#include <rocksdb/db.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace decree::bench {

class FloorStore {
 public:
  // Writes the keys of large_rows/load.lua unless the last one exists, and reads all into the
  // cache.
  FloorStore(const std::string& directory, std::uint64_t keys, std::size_t value_bytes);
  ~FloorStore();
  FloorStore(const FloorStore&) = delete;
  FloorStore& operator=(const FloorStore&) = delete;

  void Sync(std::string_view record);
  void Apply(std::string write_batch);
  bool Get(std::string_view key, std::string& value);

 private:
  void Fill(std::uint64_t keys, std::size_t value_bytes);

  int log_;
  std::size_t log_end_ = 0;
  std::unique_ptr<rocksdb::DB> db_;
};

}  // namespace decree::bench

// The small durable facts of a disk: a RocksDB whose every write is synced. Reads come from a copy
// in memory, so that they neither wait for the disk nor fail for lack of descriptors or memory.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/engine/rocksdb/rocks_shared.h"

namespace rocksdb {
class DB;
}

namespace decree::store {

class FileDiskFacts {
 public:
  // Without `create`, missing facts are kCorruption.
  static Result<std::unique_ptr<FileDiskFacts>> Open(const std::string& path, bool create,
                                                     std::shared_ptr<RocksShared> shared);
  ~FileDiskFacts();

  Result<std::optional<std::string>> Get(std::string_view key);
  Status Put(std::string_view key, std::string_view value);
  Status PutAll(const std::vector<std::pair<std::string, std::string>>& facts);
  Status Delete(std::string_view key);
  Result<std::vector<std::pair<std::string, std::string>>> List(std::string_view prefix);

 private:
  FileDiskFacts(std::string path, std::unique_ptr<rocksdb::DB> db,
                std::shared_ptr<RocksShared> shared);

  Status Load();

  const std::string path_;
  const std::shared_ptr<RocksShared> shared_;  // outlives db_
  const std::unique_ptr<rocksdb::DB> db_;
  std::mutex write_mutex_;  // so that the copy changes in the database's order
  std::mutex copy_mutex_;
  std::map<std::string, std::string, std::less<>> copy_;
};

}  // namespace decree::store

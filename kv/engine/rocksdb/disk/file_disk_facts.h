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
#include "kv/fs/control_file.h"

namespace rocksdb {
class DB;
}

namespace decree::store {

using FactMap = std::map<std::string, std::string, std::less<>>;

struct StoredFacts {
  FactMap facts;
  std::optional<Error> loss;  // they are not those that were last written
};

inline std::string ControlPathOfFacts(const std::string& path) { return path + ".control"; }

// Changes no file. `directory` is `path`, or a copy of it.
Result<StoredFacts> ReadStoredFacts(const std::string& path, const std::string& directory,
                                    const RocksShared& shared);

class FileDiskFacts {
 public:
  // Without `create`, missing or lost facts are kCorruption.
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
  void Apply(std::string_view key, std::optional<std::string_view> value);
  ControlRecord State() const;

  const std::string path_;
  const std::shared_ptr<RocksShared> shared_;  // outlives db_
  const std::unique_ptr<rocksdb::DB> db_;
  std::mutex write_mutex_;  // so that the copy changes in the database's order
  ControlFile control_;
  std::uint64_t digest_ = 0;  // of copy_
  std::mutex copy_mutex_;
  FactMap copy_;
};

}  // namespace decree::store

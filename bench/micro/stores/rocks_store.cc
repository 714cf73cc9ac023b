// RocksDB with Bloom filters and LZ4, as Decree uses it.
#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/table.h>

#include "bench/micro/stores/store.h"
#include "kv/engine/rocksdb/rocks_shared.h"

namespace decree::bench {
namespace {

class RocksStore final : public Store {
 public:
  explicit RocksStore(const std::string& directory) {
    rocksdb::BlockBasedTableOptions table;
    table.block_cache = rocksdb::NewLRUCache(std::size_t{128} << 20);
    table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
    rocksdb::Options options;
    options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
    options.create_if_missing = true;
    options.compression = rocksdb::kLZ4Compression;
    Require(store::OpenRocks(options, directory, store::RocksAccess::kReadWrite, &db_).ok(),
            "open RocksDB");
  }

  bool Get(const std::string& key) override {
    std::string value;
    return db_->Get({}, key, &value).ok();
  }
  void Write(const Keys& keys) override {
    rocksdb::WriteBatch batch;
    for (const std::string& key : keys) batch.Put(key, RandomValue());
    rocksdb::WriteOptions synced;
    synced.sync = true;
    Require(db_->Write(synced, &batch).ok(), "write to RocksDB");
  }
  std::size_t Scan(const std::string& start, std::size_t rows) override {
    const std::unique_ptr<rocksdb::Iterator> cursor(db_->NewIterator({}));
    std::size_t found = 0;
    for (cursor->Seek(start); cursor->Valid(); cursor->Next()) {
      found += cursor->value().ToString().size() / kStoreValueBytes;
      if (found == rows) break;
    }
    return found;
  }

 private:
  std::unique_ptr<rocksdb::DB> db_;
};

}  // namespace

std::unique_ptr<Store> OpenRocksStore(const std::string& directory) {
  return std::make_unique<RocksStore>(directory);
}

}  // namespace decree::bench

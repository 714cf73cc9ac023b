#include "kv/engine/rocksdb/rocks_statics.h"

#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/table.h>

#include <atomic>
#include <memory>

#include "kv/base/check.h"
#include "kv/base/process_exit.h"

namespace decree::store {

void CreateTableStatics() {
  constexpr char kPath[] = "/table";
  const std::unique_ptr<rocksdb::Env> memory(rocksdb::NewMemEnv(rocksdb::Env::Default()));
  rocksdb::BlockBasedTableOptions table;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  rocksdb::Options options;
  options.env = memory.get();
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  rocksdb::SstFileWriter writer({}, options);
  rocksdb::SstFileReader reader(options);
  const bool done = writer.Open(kPath).ok() && writer.Put("k", "v").ok() && writer.Finish().ok() &&
                    reader.Open(kPath).ok();
  DECREE_CHECK(done);
}

void CloseRocks(std::unique_ptr<rocksdb::DB> db) {
  if (!HasMaintenanceEnded()) return;
  struct Leaked {
    const rocksdb::DB* db;
    const Leaked* previous;
  };
  static std::atomic<const Leaked*> last{nullptr};  // leak checkers can still reach them all
  auto* const leaked = new Leaked{db.release(), nullptr};
  leaked->previous = last.exchange(leaked);
}

}  // namespace decree::store

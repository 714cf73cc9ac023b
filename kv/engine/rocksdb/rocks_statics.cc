#include "kv/engine/rocksdb/rocks_statics.h"

#include <rocksdb/env.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/table.h>

#include <memory>

#include "kv/base/check.h"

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

}  // namespace decree::store

#include "bench/floor/floor_store.h"

#include <fcntl.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>
#include <rocksdb/write_batch.h>
#include <unistd.h>

#include <utility>

#include "bench/load/loopback.h"
#include "kv/base/random.h"

namespace decree::bench {
namespace {

constexpr std::size_t kLogBytes = std::size_t{32} << 20;

std::string KeyOf(std::uint64_t number) {
  const std::string digits = std::to_string(number);
  return "key" + std::string(10 - digits.size(), '0') + digits;
}

std::unique_ptr<rocksdb::DB> OpenDatabase(const std::string& path, std::size_t cache_bytes) {
  rocksdb::BlockBasedTableOptions table;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  table.block_cache = rocksdb::NewLRUCache(cache_bytes);
  rocksdb::Options options;
  options.create_if_missing = true;
  options.compression = rocksdb::kNoCompression;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
#if ROCKSDB_MAJOR >= 11
  std::unique_ptr<rocksdb::DB> db;
#else
  rocksdb::DB* db = nullptr;
#endif
  const rocksdb::Status opened = rocksdb::DB::Open(options, path, &db);
  Require(opened.ok(), opened.ToString());
  return std::unique_ptr<rocksdb::DB>(std::move(db));  // NOLINT(performance-move-const-arg)
}

}  // namespace

FloorStore::FloorStore(const std::string& directory, std::uint64_t keys, std::size_t value_bytes)
    : log_(open((directory + ".log").c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600)),
      db_(OpenDatabase(directory, 2 * keys * (value_bytes + 64))) {
  // Syncing blocks that exist needs no write to the file system's journal.
  Sync(std::string(kLogBytes, '\0'));
  if (std::string last; !Get(KeyOf(keys - 1), last)) Fill(keys, value_bytes);
  const std::unique_ptr<rocksdb::Iterator> row(db_->NewIterator({}));
  row->SeekToFirst();
  while (row->Valid()) row->Next();
}

FloorStore::~FloorStore() { close(log_); }

void FloorStore::Fill(std::uint64_t keys, std::size_t value_bytes) {
  constexpr std::size_t kBatchRows = 512;
  Random random(1);
  rocksdb::WriteBatch batch;
  for (std::uint64_t number = 0; number < keys; ++number) {
    std::string value;
    while (value.size() < value_bytes) {
      const std::uint64_t word = random.Next();
      value.append(reinterpret_cast<const char*>(&word), sizeof word);
    }
    Require(batch.Put(KeyOf(number), {value.data(), value_bytes}).ok(), "failed to fill a batch");
    if (batch.Count() < kBatchRows && number + 1 < keys) continue;
    Apply(batch.Data());
    batch.Clear();
  }
  Require(db_->Flush({}).ok(), "failed to flush");
}

void FloorStore::Sync(std::string_view record) {
  if (log_end_ + record.size() > kLogBytes) log_end_ = 0;
  const ssize_t written = pwrite(log_, record.data(), record.size(), static_cast<off_t>(log_end_));
  Require(written == std::ssize(record) && fdatasync(log_) == 0, "failed to write the log");
  log_end_ += record.size();
}

void FloorStore::Apply(std::string write_batch) {
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  rocksdb::WriteBatch batch(std::move(write_batch));
  Require(db_->Write(options, &batch).ok(), "failed to apply a batch");
}

bool FloorStore::Get(std::string_view key, std::string& value) {
  return db_->Get({}, {key.data(), key.size()}, &value).ok();
}

}  // namespace decree::bench

// Copies a RocksDB database into an embedded store, and compares the two.
//   from_rocksdb ROCKSDB_DIRECTORY DECREE_DIRECTORY
// The database is only read, and nothing may write to it meanwhile. After a failure, run it again.
#include <decree/node.h>
#include <rocksdb/db.h>

#include <chrono>
#include <cstddef>
#include <iostream>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

namespace {

using namespace std::chrono_literals;

constexpr std::size_t kBatchKeys = 500;
constexpr std::size_t kBatchBytes = std::size_t{512} << 10;  // the last value may add 1 MiB

void Check(const rocksdb::Status& status) {
  if (!status.ok()) throw std::runtime_error(status.ToString());
}

// RocksDB 11 returns the database only through a unique_ptr, and 7.8 only through a pointer.
template <class Db = rocksdb::DB>
std::unique_ptr<Db> OpenSource(const std::string& path) {
  std::vector<std::string> families;
  Check(Db::ListColumnFamilies({}, path, &families));
  if (families.size() > 1) {
    throw std::runtime_error("the database has several column families; give each a key prefix");
  }
  rocksdb::Options options;  // Add your merge operator here.
  // By default, RocksDB silently drops its log from the first record that it cannot apply.
  options.wal_recovery_mode = rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
  std::unique_ptr<Db> db;
  if constexpr (requires { Db::OpenForReadOnly(options, path, &db); }) {
    Check(Db::OpenForReadOnly(options, path, &db));
  } else {
    Db* opened = nullptr;
    Check(Db::OpenForReadOnly(options, path, &opened));
    db.reset(opened);
  }
  Check(db->VerifyChecksum());  // before RocksDB 8.7, an iterator can silently skip a damaged part
  return db;
}

void Write(const decree::Client& db, decree::WriteBatch& batch) {
  const auto written = db.Batch(batch, {.timeout = 1min});
  if (!written) {
    throw std::runtime_error("the batch from key 0x" +
                             rocksdb::Slice(batch.ops().front().key).ToString(true) +
                             " on failed: " + written.error().ToString());
  }
  batch.Clear();
}

std::size_t Copy(rocksdb::Iterator& source, const decree::Client& db) {
  decree::WriteBatch batch;
  std::size_t keys = 0;
  std::size_t bytes = 0;
  for (source.SeekToFirst(); source.Valid(); source.Next(), ++keys) {
    batch.Put(source.key().ToStringView(), source.value().ToStringView());
    bytes += source.key().size() + source.value().size();
    if (batch.size() == kBatchKeys || bytes >= kBatchBytes) {
      Write(db, batch);
      bytes = 0;
    }
  }
  Check(source.status());
  Write(db, batch);
  return keys;
}

// Both stores sort their keys bytewise.
bool AreEqual(rocksdb::Iterator& source, const decree::Client& db) {
  const decree::Snapshot snapshot = db.TakeSnapshot().value();
  source.SeekToFirst();
  for (auto& row : snapshot.Rows({.read = {.timeout = 1min}})) {
    const decree::Row& copy = row.value();
    if (!source.Valid() || source.key() != copy.key || source.value() != copy.value) return false;
    source.Next();
  }
  Check(source.status());
  return !source.Valid();
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) {
    std::cerr << "usage: from_rocksdb ROCKSDB_DIRECTORY DECREE_DIRECTORY\n";
    return 2;
  }
  try {
    const auto source = OpenSource(argv[1]);
    const std::unique_ptr<rocksdb::Iterator> rows(source->NewIterator({}));
    const auto node = decree::Node::Open({.dirs = {argv[2]}}).value();
    const std::size_t keys = Copy(*rows, node->client());
    if (!AreEqual(*rows, node->client())) {
      throw std::runtime_error("the store differs from the database; use a new directory");
    }
    node->Stop(10s);
    std::cout << "copied and compared " << keys << " keys\n";
    return 0;
  } catch (const std::exception& error) {
    std::cerr << "error: " << error.what() << "\n";
    return 1;
  }
}

#include "kv/engine/rocksdb/compaction/rocks_contents.h"

#include <rocksdb/metadata.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "kv/base/codec.h"
#include "kv/engine/rocksdb/compaction/rocks_blobs.h"
#include "kv/state/kv_rows.h"

namespace decree::store {
namespace {

constexpr std::string_view kRowCountsProperty = "decree.rows";
constexpr std::uint64_t kDataKind = 'd';
// More than it takes in a table, because scans have to pass it.
constexpr std::uint64_t kStoredTombstoneBytes = 64;

// Of the rows whose keys begin with the byte `kind`. The fields are as in FileContents.
struct RowCounts {
  std::uint64_t kind = 0;
  std::uint64_t rows = 0;
  std::uint64_t bytes = 0;
  std::uint64_t largest_row_bytes = 0;
  std::uint64_t blob_rows = 0;
  std::uint64_t blob_bytes = 0;
  std::uint64_t tombstones = 0;
  std::uint64_t tombstone_bytes = 0;  // of their keys
  DECREE_FIELDS(kind, rows, bytes, largest_row_bytes, blob_rows, blob_bytes, tombstones,
                tombstone_bytes)

  void Add(const RowCounts& more) {
    rows += more.rows;
    bytes += more.bytes;
    largest_row_bytes = std::max(largest_row_bytes, more.largest_row_bytes);
    blob_rows += more.blob_rows;
    blob_bytes += more.blob_bytes;
    tombstones += more.tombstones;
    tombstone_bytes += more.tombstone_bytes;
  }
};

// RocksDB stores a blob's address as a type, a file number, an offset and a size.
std::uint64_t BlobBytesOf(std::string_view address) {
  constexpr char kPlainBlob = 1;
  if (!address.starts_with(kPlainBlob)) return 0;
  Reader reader(address.substr(1));
  reader.Varint();
  reader.Varint();
  return reader.Varint();
}

// The placement group stores other values under this kind.
std::uint64_t ClientBytesOf(std::string_view data_value) {
  const Result<DataRow> row = ParseDataValue(data_value);
  return row ? row->value.size() : data_value.size();
}

class RowCounter final : public rocksdb::TablePropertiesCollector {
 public:
  const char* Name() const override { return "DecreeRowCounter"; }

  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& value,
                             rocksdb::EntryType type, rocksdb::SequenceNumber /*sequence*/,
                             std::uint64_t /*file_size*/) override {
    if (key.empty()) return rocksdb::Status::OK();
    const std::uint64_t kind = static_cast<unsigned char>(key[0]);
    if (kinds_.empty() || kinds_.back().kind != kind) kinds_.push_back({.kind = kind});
    RowCounts& counts = kinds_.back();
    const std::uint64_t key_bytes = key.size() - 1;
    if (type == rocksdb::kEntryDelete) {
      counts.Add({.tombstones = 1, .tombstone_bytes = key_bytes});
      return rocksdb::Status::OK();
    }
    std::uint64_t value_bytes = value.size();
    if (type == rocksdb::kEntryBlobIndex) {
      value_bytes = BlobBytesOf(value.ToStringView());
      counts.Add({.blob_rows = 1, .blob_bytes = value_bytes});
    } else if (kind == kDataKind) {
      value_bytes = ClientBytesOf(value.ToStringView());
    }
    const std::uint64_t bytes = key_bytes + value_bytes;
    counts.Add({.rows = 1, .bytes = bytes, .largest_row_bytes = bytes});
    return rocksdb::Status::OK();
  }

  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    properties->emplace(kRowCountsProperty, Encode(kinds_));
    return rocksdb::Status::OK();
  }
  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }

 private:
  std::vector<RowCounts> kinds_;  // keys arrive in order
};

class RowCounterFactory final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  const char* Name() const override { return "DecreeRowCounterFactory"; }
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context /*unused*/) override {
    return new RowCounter;
  }
};

Result<std::vector<RowCounts>> StoredCountsOf(const rocksdb::TableProperties& table) {
  const auto found = table.user_collected_properties.find(std::string(kRowCountsProperty));
  if (found == table.user_collected_properties.end()) return Errc::kNotFound;
  return Decode<std::vector<RowCounts>>(found->second);
}

// All rows count as data. At worst, that causes one compaction, whose tables have the property.
RowCounts EstimatedCountsOf(const rocksdb::TableProperties& table) {
  constexpr std::uint64_t kOverheadBytes = 18;  // the kind, RocksDB's sequence number and the head
  const std::uint64_t all = table.raw_key_size + table.raw_value_size;
  const std::uint64_t rows = table.num_entries - std::min(table.num_entries, table.num_deletions);
  const std::uint64_t bytes = all - std::min(all, kOverheadBytes * table.num_entries);
  return {kDataKind,          rows, bytes, bytes / std::max<std::uint64_t>(rows, 1), 0, 0,
          table.num_deletions};
}

void AddBlobFiles(rocksdb::DB& db, bool estimated, FileContents& contents) {
  std::uint64_t referenced = 0;
  for (const rocksdb::BlobMetaData& file : BlobFilesOf(db)) {
    contents.known_garbage_bytes += file.garbage_blob_bytes;
    if (!estimated || file.total_blob_count == 0) continue;
    referenced += file.total_blob_count - file.garbage_blob_count;
    contents.largest_row_bytes =
        std::max(contents.largest_row_bytes, file.total_blob_bytes / file.total_blob_count);
  }
  contents.blob_rows = std::max(contents.blob_rows, referenced);
}

}  // namespace

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> NewRowCounterFactory() {
  return std::make_shared<RowCounterFactory>();
}

rocksdb::Status ReadFileContents(rocksdb::DB& db, FileContents* contents) {
  rocksdb::TablePropertiesCollection tables;
  if (rocksdb::Status read = db.GetPropertiesOfAllTables(&tables); !read.ok()) return read;
  std::map<std::uint64_t, RowCounts> kinds;
  bool estimated = false;
  for (const auto& [name, table] : tables) {
    const Result<std::vector<RowCounts>> stored = StoredCountsOf(*table);
    estimated = estimated || !stored;
    for (const RowCounts& counts : stored ? *stored : std::vector{EstimatedCountsOf(*table)}) {
      kinds[counts.kind].Add(counts);
    }
  }
  const RowCounts data = kinds[kDataKind];
  *contents = {data.rows, data.bytes, data.largest_row_bytes, data.blob_rows, data.blob_bytes};
  for (const auto& [kind, counts] : kinds) {
    contents->known_garbage_bytes +=
        counts.tombstone_bytes + counts.tombstones * kStoredTombstoneBytes;
    // Rows of the other kinds are mostly written once, so each tombstone hides one of them.
    if (kind == kDataKind || counts.rows == 0) continue;
    contents->known_garbage_bytes +=
        counts.bytes / counts.rows * std::min(counts.rows, counts.tombstones);
  }
  AddBlobFiles(db, estimated, *contents);
  return rocksdb::Status::OK();
}

}  // namespace decree::store

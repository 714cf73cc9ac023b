#include "kv/engine/rocksdb/rocks_blobs.h"

#include <rocksdb/env.h>
#include <rocksdb/metadata.h>

#include <algorithm>
#include <string>
#include <utility>

namespace decree::store {
namespace {

// Each flush adds a file. Counting a file as this much garbage gets small ones merged.
constexpr std::int64_t kBlobFileWeightBytes = std::int64_t{1} << 20;
// The longer a collection waits, the fewer live rows remain in the old files.
constexpr std::int64_t kMinCollectionGainBytes = std::int64_t{16} << 20;

std::uint64_t IntPropertyOf(rocksdb::DB& db, const rocksdb::Slice& name) {
  std::uint64_t value = 0;
  return db.GetIntProperty(name, &value) ? value : 0;
}

bool HasBlobFile(rocksdb::DB& db, std::uint64_t number) {
  const auto files = BlobFilesOf(db);
  return std::ranges::binary_search(files, number, {}, &rocksdb::BlobMetaData::blob_file_number);
}

}  // namespace

// A collection must free more than it writes, which bounds the write amplification at 2.
std::size_t CountBlobFilesToCollect(const std::vector<BlobFileUsage>& files,
                                    std::uint64_t table_bytes) {
  std::size_t best_count = 0;
  std::int64_t best_gain = kMinCollectionGainBytes;
  std::int64_t gain = -static_cast<std::int64_t>(table_bytes);
  for (std::size_t i = 0; i < files.size(); ++i) {
    gain += kBlobFileWeightBytes + static_cast<std::int64_t>(files[i].garbage_bytes) -
            static_cast<std::int64_t>(files[i].live_bytes);
    if (gain < best_gain) continue;
    best_gain = gain;
    best_count = i + 1;
  }
  return best_count;
}

double BlobShareToCollect(rocksdb::DB& db) {
  std::vector<BlobFileUsage> files;
  for (const rocksdb::BlobMetaData& file : BlobFilesOf(db)) {
    files.push_back({file.total_blob_bytes - file.garbage_blob_bytes, file.garbage_blob_bytes});
  }
  const std::size_t count =
      CountBlobFilesToCollect(files, IntPropertyOf(db, rocksdb::DB::Properties::kLiveSstFilesSize));
  if (count == 0) return 0;
  // RocksDB multiplies by the number of files and rounds down.
  return std::min(1.0, (static_cast<double>(count) + 0.5) / static_cast<double>(files.size()));
}

std::vector<rocksdb::BlobMetaData> BlobFilesOf(rocksdb::DB& db) {
  if (IntPropertyOf(db, rocksdb::DB::Properties::kNumBlobFiles) == 0) return {};
  rocksdb::ColumnFamilyMetaData metadata;
  db.GetColumnFamilyMetaData(&metadata);
  std::ranges::sort(metadata.blob_files, {}, &rocksdb::BlobMetaData::blob_file_number);
  return std::move(metadata.blob_files);
}

std::uint64_t LiveFileBytes(rocksdb::DB& db) {
  return IntPropertyOf(db, rocksdb::DB::Properties::kLiveSstFilesSize) +
         IntPropertyOf(db, rocksdb::DB::Properties::kLiveBlobFileSize);
}

rocksdb::Status CheckBlobFiles(rocksdb::DB& db) {
  for (const rocksdb::BlobMetaData& file : BlobFilesOf(db)) {
    const std::string& name = file.blob_file_name;
    const std::string path = db.GetName() + (name.starts_with('/') ? "" : "/") + name;
    std::uint64_t bytes = 0;
    const rocksdb::Status found = db.GetEnv()->GetFileSize(path, &bytes);
    if (found.ok() && bytes == file.blob_file_size) continue;
    if (!HasBlobFile(db, file.blob_file_number)) continue;  // a compaction has just removed it
    if (!found.ok()) return rocksdb::Status::Corruption(found.ToString());
    return rocksdb::Status::Corruption(path + " has " + std::to_string(bytes) +
                                       " bytes, the manifest says " +
                                       std::to_string(file.blob_file_size));
  }
  return rocksdb::Status::OK();
}

}  // namespace decree::store

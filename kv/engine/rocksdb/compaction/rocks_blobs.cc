#include "kv/engine/rocksdb/compaction/rocks_blobs.h"

#include <rocksdb/metadata.h>

#include <algorithm>
#include <array>
#include <utility>

namespace decree::store {
namespace {

// Each flush adds a file. Counting a file as this much garbage gets small ones merged.
constexpr std::int64_t kBlobFileWeightBytes = std::int64_t{1} << 20;
// The longer a collection waits, the fewer live rows remain in the old files.
constexpr std::int64_t kMinCollectionGainBytes = std::int64_t{16} << 20;
// Half of the largest disk reserve. The rest is for the tables.
constexpr std::uint64_t kMaxBlobGroupBytes = std::uint64_t{512} << 20;
// Opening a blob file reads its header and footer, which have at most this size. A row is larger.
constexpr std::size_t kBlobFooterBytes = 32;

thread_local bool defers_blobs = false;
thread_local std::size_t deferred_blob_bytes = 0;
thread_local std::array<char, 32> last_blob_name;  // empty after a table

std::uint64_t IntPropertyOf(rocksdb::DB& db, const rocksdb::Slice& name) {
  std::uint64_t value = 0;
  return db.GetIntProperty(name, &value) ? value : 0;
}

}  // namespace

BlobDeferral::BlobDeferral(bool active) {
  DECREE_CHECK(!defers_blobs);  // scopes do not nest
  defers_blobs = active;
  deferred_blob_bytes = 0;
}

BlobDeferral::~BlobDeferral() { defers_blobs = false; }

std::size_t BlobDeferral::bytes() const { return deferred_blob_bytes; }

bool BlobDeferral::Defers(std::string_view path, std::size_t bytes) {
  if (!defers_blobs || bytes <= kBlobFooterBytes || !path.ends_with(".blob")) return false;
  deferred_blob_bytes = bytes;
  return true;
}

void NoteDataFileAccess(std::string_view path) {
  const std::string_view name = path.ends_with(".blob") ? path.substr(path.rfind('/') + 1) : "";
  last_blob_name[name.copy(last_blob_name.data(), last_blob_name.size() - 1)] = '\0';
}

rocksdb::Status WithBlobFileName(const rocksdb::Status& status, const std::string& directory) {
  if (!status.IsCorruption() || last_blob_name.front() == '\0') return status;
  const char* const what = status.getState() != nullptr ? status.getState() : "";
  return rocksdb::Status::Corruption(std::string(what) + " in " + directory + "/" +
                                     last_blob_name.data());
}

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

std::size_t CountBlobFilesToCollect(rocksdb::DB& db) {
  std::vector<BlobFileUsage> files;
  for (const rocksdb::BlobMetaData& file : BlobFilesOf(db)) {
    files.push_back({file.total_blob_bytes - file.garbage_blob_bytes, file.garbage_blob_bytes});
  }
  return CountBlobFilesToCollect(files,
                                 IntPropertyOf(db, rocksdb::DB::Properties::kLiveSstFilesSize));
}

bool HasMuchBlobGarbage(rocksdb::DB& db) {
  std::uint64_t all = 0;
  std::uint64_t garbage = 0;
  for (const rocksdb::BlobMetaData& file : BlobFilesOf(db)) {
    all += file.total_blob_bytes;
    garbage += file.garbage_blob_bytes;
  }
  return garbage > all / 16;
}

std::vector<std::uint64_t> GroupBlobFiles(const std::vector<rocksdb::BlobMetaData>& files,
                                          std::size_t count, std::uint64_t spare_bytes) {
  const std::uint64_t most = std::min(spare_bytes / 2, kMaxBlobGroupBytes);
  std::vector<std::uint64_t> last_files{0};
  std::uint64_t bytes = 0;
  for (std::size_t i = 0; i < std::min(count, files.size()); ++i) {
    const std::uint64_t live = files[i].total_blob_bytes - files[i].garbage_blob_bytes;
    if (bytes > 0 && bytes + live > most) {
      last_files.emplace_back();
      bytes = 0;
    }
    bytes += live;
    last_files.back() = files[i].blob_file_number;
  }
  return last_files;
}

double BlobAgeCutoff(const std::vector<rocksdb::BlobMetaData>& files, std::uint64_t last_file) {
  const auto count = std::ranges::count_if(files, [last_file](const rocksdb::BlobMetaData& file) {
    return file.blob_file_number <= last_file;
  });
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

}  // namespace decree::store

#include "kv/engine/rocksdb/integrity/rocks_checksum.h"

#include <rocksdb/db.h>
#include <rocksdb/file_checksum.h>

#include <cstdio>
#include <set>
#include <vector>

#include "kv/engine/rocksdb/compaction/rocks_blobs.h"
#include "kv/engine/rocksdb/rocks_status.h"

namespace decree::store {

namespace {

constexpr char kName[] = "decree.xxh3-64";

class Generator : public rocksdb::FileChecksumGenerator {
 public:
  void Update(const char* data, std::size_t size) override { sum_.Add({data, size}); }
  void Finalize() override { checksum_ = sum_.Get(); }
  std::string GetChecksum() const override { return checksum_; }
  const char* Name() const override { return kName; }

 private:
  FileChecksum sum_;
  std::string checksum_;
};

class Factory : public rocksdb::FileChecksumGenFactory {
 public:
  std::unique_ptr<rocksdb::FileChecksumGenerator> CreateFileChecksumGenerator(
      const rocksdb::FileChecksumGenContext& context) override {
    const std::string& wanted = context.requested_checksum_func_name;
    if (!wanted.empty() && wanted != kName) return nullptr;
    return std::make_unique<Generator>();
  }
  const char* Name() const override { return "decree.xxh3-64.factory"; }
};

std::string NumberedName(std::uint64_t number, const char* extension) {
  char name[32];
  std::snprintf(name, sizeof name, "%06llu.%s", static_cast<unsigned long long>(number), extension);
  return name;
}

}  // namespace

std::shared_ptr<rocksdb::FileChecksumGenFactory> WholeFileChecksums() {
  static const auto* const factory = new auto(std::make_shared<Factory>());
  return *factory;
}

Result<FileChecksums> ChecksumsOf(rocksdb::DB& db, const std::string& path) {
  const std::unique_ptr<rocksdb::FileChecksumList> list(rocksdb::NewFileChecksumList());
  std::vector<std::uint64_t> numbers;
  std::vector<std::string> sums;
  std::vector<std::string> functions;
  rocksdb::Status status = db.GetLiveFilesChecksumInfo(list.get());
  if (status.ok()) status = list->GetAllFileChecksums(&numbers, &sums, &functions);
  if (!status.ok()) return RocksError(status, path);
  // A blob file that was removed in between gets a table's name, which no file has.
  std::set<std::uint64_t> blobs;
  for (const rocksdb::BlobMetaData& file : BlobFilesOf(db)) blobs.insert(file.blob_file_number);
  FileChecksums found;
  for (std::size_t i = 0; i < numbers.size(); ++i) {
    if (functions[i] != kName) continue;
    const char* extension = blobs.contains(numbers[i]) ? "blob" : "sst";
    found.emplace(NumberedName(numbers[i], extension), std::move(sums[i]));
  }
  return found;
}

}  // namespace decree::store

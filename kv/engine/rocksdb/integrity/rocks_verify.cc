#include "kv/engine/rocksdb/integrity/rocks_verify.h"

#include <rocksdb/file_system.h>
#include <rocksdb/metadata.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "kv/engine/rocksdb/integrity/rocks_checksum.h"

namespace decree::store {
namespace {

// By name, without the directory.
std::map<std::string, std::uint64_t> DataFileSizes(rocksdb::DB& db) {
  std::map<std::string, std::uint64_t> sizes;
  const auto add = [&](const std::string& name, std::uint64_t bytes) {
    sizes[name.substr(name.rfind('/') + 1)] = bytes;
  };
  rocksdb::ColumnFamilyMetaData metadata;
  db.GetColumnFamilyMetaData(&metadata);
  for (const rocksdb::LevelMetaData& level : metadata.levels) {
    for (const rocksdb::SstFileMetaData& table : level.files) add(table.name, table.size);
  }
  for (const rocksdb::BlobMetaData& blob : metadata.blob_files) {
    add(blob.blob_file_name, blob.blob_file_size);
  }
  return sizes;
}

template <class Check>
rocksdb::Status CheckEachDataFile(rocksdb::DB& db, const Check& check) {
  for (const auto& [name, bytes] : DataFileSizes(db)) {
    rocksdb::Status status = check(name, bytes);
    // A compaction may have removed the file meanwhile.
    if (!status.ok() && DataFileSizes(db).contains(name)) return status;
  }
  return rocksdb::Status::OK();
}

rocksdb::Status AddWholeFile(rocksdb::FileSystem& files, const std::string& path,
                             FileChecksum& sum) {
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  rocksdb::IOStatus status = files.NewRandomAccessFile(path, {}, &file, nullptr);
  std::string buffer(std::size_t{256} << 10, '\0');
  for (std::uint64_t offset = 0; status.ok(); offset += buffer.size()) {
    rocksdb::Slice piece;
    status = file->Read(offset, buffer.size(), {}, &piece, buffer.data(), nullptr);
    sum.Add(piece.ToStringView());
    if (piece.size() < buffer.size()) break;
  }
  return status;
}

}  // namespace

rocksdb::Status CheckDataFiles(rocksdb::DB& db) {
  return CheckEachDataFile(db, [&db](const std::string& name, std::uint64_t expected) {
    const std::string path = db.GetName() + "/" + name;
    std::uint64_t bytes = 0;
    rocksdb::Status found = db.GetEnv()->GetFileSize(path, &bytes);
    if (found.IsPathNotFound() || found.IsNotFound())
      return rocksdb::Status::Corruption(found.ToString());
    if (!found.ok() || bytes == expected) return found;
    return rocksdb::Status::Corruption(path + " has " + std::to_string(bytes) +
                                       " bytes, the manifest says " + std::to_string(expected));
  });
}

rocksdb::Status VerifyDataFiles(rocksdb::DB& db, const FileFilter& wanted) {
  if (rocksdb::Status sizes = CheckDataFiles(db); !sizes.ok()) return sizes;
  const Result<FileChecksums> sums = ChecksumsOf(db, db.GetName());
  if (!sums) return rocksdb::Status::Corruption(sums.error().detail());
  return CheckEachDataFile(db, [&](const std::string& name, std::uint64_t /*bytes*/) {
    if (wanted && !wanted(name)) return rocksdb::Status::OK();
    const std::string path = db.GetName() + "/" + name;
    FileChecksum sum;
    rocksdb::Status read = AddWholeFile(*db.GetFileSystem(), path, sum);
    const auto expected = sums->find(name);  // a file that is newer than `sums` has none
    if (!read.ok() || expected == sums->end() || expected->second == sum.Get()) return read;
    return rocksdb::Status::Corruption(path + " file checksum mismatch");
  });
}

}  // namespace decree::store

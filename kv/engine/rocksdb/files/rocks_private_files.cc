#include "kv/engine/rocksdb/files/rocks_private_files.h"

#include <string>
#include <utility>

#include "kv/fs/file_mode.h"

namespace decree::store {
namespace {

class PrivateFileSystem : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  const char* Name() const override { return "DecreePrivateFiles"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    return Created(path, target()->NewWritableFile(path, options, file, debug));
  }
  rocksdb::IOStatus LockFile(const std::string& path, const rocksdb::IOOptions& options,
                             rocksdb::FileLock** lock, rocksdb::IODebugContext* debug) override {
    return Created(path, target()->LockFile(path, options, lock, debug));
  }
  rocksdb::IOStatus CreateDir(const std::string& path, const rocksdb::IOOptions& options,
                              rocksdb::IODebugContext* debug) override {
    return Created(path, target()->CreateDir(path, options, debug));
  }
  rocksdb::IOStatus CreateDirIfMissing(const std::string& path, const rocksdb::IOOptions& options,
                                       rocksdb::IODebugContext* debug) override {
    return Created(path, target()->CreateDirIfMissing(path, options, debug));
  }

 private:
  static rocksdb::IOStatus Created(const std::string& path, rocksdb::IOStatus status) {
    if (status.ok()) MakePrivate(path);
    return status;
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> WithPrivateFiles(
    const std::shared_ptr<rocksdb::FileSystem>& target) {
  return std::make_shared<PrivateFileSystem>(target);
}

}  // namespace decree::store

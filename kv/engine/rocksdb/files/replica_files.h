// RocksDB keeps five descriptors open for each database. With this file system only the manifest's
// is left, so that thousands of replicas fit into a usual limit.
#pragma once

#include <rocksdb/file_system.h>

#include <memory>
#include <string>

namespace decree::store {

class ReplicaFiles : public rocksdb::FileSystemWrapper {
 public:
  ReplicaFiles() : rocksdb::FileSystemWrapper(rocksdb::FileSystem::Default()) {}
  const char* Name() const override { return "DecreeReplicaFiles"; }

  // Takes no lock: the data directory has one, and FileDiskRows opens each database only once.
  rocksdb::IOStatus LockFile(const std::string& path, const rocksdb::IOOptions& options,
                             rocksdb::FileLock** lock, rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus UnlockFile(rocksdb::FileLock* lock, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override;
  // The directory is open only while it is synced.
  rocksdb::IOStatus NewDirectory(const std::string& path, const rocksdb::IOOptions& options,
                                 std::unique_ptr<rocksdb::FSDirectory>* directory,
                                 rocksdb::IODebugContext* debug) override;
  // RocksDB's write-ahead log, which replicas do not use, is created and closed.
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override;
};

}  // namespace decree::store

// Table files that can be read without waiting for the disk. RocksDB's own non-blocking mode sees
// only its block cache; these files also use the much larger page cache.
#pragma once

#include <rocksdb/file_system.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>

#include "kv/fs/file_cache.h"

namespace decree::store {

// While it exists, NonBlockingFiles fails every call of this thread that would wait for the disk.
// RocksDB 7.8 passes nothing from ReadOptions to the file system that could say so.
class NonBlockingScope {
 public:
  explicit NonBlockingScope(bool active);
  ~NonBlockingScope();
  NonBlockingScope(const NonBlockingScope&) = delete;
  NonBlockingScope& operator=(const NonBlockingScope&) = delete;

  // Whether a call has failed for that reason. RocksDB does not report every failed read.
  bool refused() const;
};

// The blob files that are waiting for the disk while RocksDB opens them. It holds a mutex then,
// which any other read of the file waits for without calling the file system. Thread-safe.
class BlobOpenings {
 public:
  // Lists `path` while it exists, if that is a blob file.
  class Scope {
   public:
    Scope(BlobOpenings& openings, const std::string& path);
    ~Scope();
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    BlobOpenings* const openings_;  // null: not a blob file
    std::multiset<std::string>::iterator entry_;
  };

  bool AnyIn(const std::string& directory) const;

 private:
  std::atomic<bool> any_{false};
  mutable std::mutex mutex_;
  std::multiset<std::string> directories_;
};

class NonBlockingFiles : public rocksdb::FileSystemWrapper {
 public:
  NonBlockingFiles(const std::shared_ptr<rocksdb::FileSystem>& base,
                   std::shared_ptr<FileCache> tables, std::shared_ptr<BlobOpenings> openings)
      : rocksdb::FileSystemWrapper(base),
        tables_(std::move(tables)),
        openings_(std::move(openings)) {}
  const char* Name() const override { return "DecreeNonBlockingFiles"; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus GetFileSize(const std::string& path, const rocksdb::IOOptions& options,
                                std::uint64_t* size, rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override;

 private:
  const std::shared_ptr<FileCache> tables_;
  const std::shared_ptr<BlobOpenings> openings_;
};

}  // namespace decree::store

// The file system as RocksDB sees it. Decree never reads the OPTIONS files, so they are not synced,
// which halves the time that an opening waits for the disk. Transient errors and refused links say
// nothing about the disk (kv/fs/error_class.h). RocksDB is told to try a flush or compaction again
// later, or to copy the file, instead of giving the database up.
#pragma once

#include <rocksdb/file_system.h>

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "kv/fs/file_sync_failures.h"

namespace decree::store {

// Begins the name of a checkpoint's directory. Nothing in it is synced: it is deleted at the next
// start, and a replica that takes its files syncs them itself.
inline constexpr std::string_view kCheckpointPrefix = "frozen-";

// Reports a failed sync, and returns it as a plain I/O error. It must never look like lack of
// space, after which RocksDB would resume (P8).
rocksdb::IOStatus AsSyncResult(rocksdb::IOStatus status, const SyncFailures& failures);

class RocksFiles : public rocksdb::FileSystemWrapper {
 public:
  explicit RocksFiles(std::shared_ptr<rocksdb::FileSystem> target = rocksdb::FileSystem::Default())
      : rocksdb::FileSystemWrapper(std::move(target)) {}
  const char* Name() const override { return "DecreeFiles"; }

  rocksdb::IOStatus NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                                      std::unique_ptr<rocksdb::FSSequentialFile>* file,
                                      rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus NewDirectory(const std::string& path, const rocksdb::IOOptions& options,
                                 std::unique_ptr<rocksdb::FSDirectory>* directory,
                                 rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus CreateDirIfMissing(const std::string& path, const rocksdb::IOOptions& options,
                                       rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus FileExists(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus GetFileSize(const std::string& path, const rocksdb::IOOptions& options,
                                std::uint64_t* size, rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus LinkFile(const std::string& from, const std::string& to,
                             const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override;
};

// While it exists, this thread deletes no link that it has made. After a failed ingestion RocksDB
// deletes the new tables, even if the manifest names them already. Its next opening removes those
// that the manifest does not name.
class KeepLinksScope {
 public:
  KeepLinksScope();
  ~KeepLinksScope();
  KeepLinksScope(const KeepLinksScope&) = delete;
  KeepLinksScope& operator=(const KeepLinksScope&) = delete;

 private:
  std::set<std::string> links_;
};

}  // namespace decree::store

// Keeps a bounded number of read-only files open, and reopens the others when they are read. The
// files must not be renamed or removed while a CachedFile names them. Thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <list>
#include <memory>
#include <mutex>
#include <string>

namespace decree::store {

// Closed when the cache and its last reader have let go of it.
class FileDescriptor {
 public:
  explicit FileDescriptor(int fd) : fd_(fd) {}
  ~FileDescriptor();
  FileDescriptor(const FileDescriptor&) = delete;
  FileDescriptor& operator=(const FileDescriptor&) = delete;
  int get() const { return fd_; }

 private:
  const int fd_;
};

class CachedFile;

class FileCache {
 public:
  explicit FileCache(std::size_t limit) { SetLimit(limit); }
  void SetLimit(std::size_t limit);     // at least 1
  void Evict(const std::string& path);  // linear in the number of open files

 private:
  friend class CachedFile;
  void EvictDownTo(std::size_t count);

  std::mutex mutex_;  // taken before that of a file
  std::size_t limit_ = 1;
  std::list<CachedFile*> open_;  // the next candidate for eviction is first
};

class CachedFile {
 public:
  CachedFile(std::shared_ptr<FileCache> cache, std::string path)
      : cache_(std::move(cache)), path_(std::move(path)) {}
  ~CachedFile();
  CachedFile(const CachedFile&) = delete;
  CachedFile& operator=(const CachedFile&) = delete;

  std::shared_ptr<const FileDescriptor> IfOpen() const;  // never waits for the disk
  // Null if it cannot be opened; `*error` is the errno then.
  std::shared_ptr<const FileDescriptor> Open(int* error);
  void Advise(int advice);  // posix_fadvise, now and at each opening
  const std::string& path() const { return path_; }

 private:
  friend class FileCache;

  const std::shared_ptr<FileCache> cache_;
  const std::string path_;
  std::atomic<int> advice_{0};
  std::list<CachedFile*>::iterator position_;  // while it is open; under the cache's mutex
  mutable std::mutex mutex_;
  std::shared_ptr<const FileDescriptor> descriptor_;  // changed under both mutexes
  mutable bool used_ = false;                         // since eviction last passed it
};

}  // namespace decree::store

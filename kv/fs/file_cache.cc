#include "kv/fs/file_cache.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "kv/base/check.h"

namespace decree::store {

FileDescriptor::~FileDescriptor() { ::close(fd_); }

void FileCache::SetLimit(std::size_t limit) {
  DECREE_CHECK(limit >= 1);
  const std::lock_guard lock(mutex_);
  limit_ = limit;
  EvictDownTo(limit);
}

void FileCache::Evict(const std::string& path) {
  const std::lock_guard cache_lock(mutex_);
  open_.remove_if([&path](CachedFile* file) {
    if (file->path_ != path) return false;
    const std::lock_guard lock(file->mutex_);
    file->descriptor_.reset();
    return true;
  });
}

// Second-chance eviction, so that a read need not take the cache's mutex.
void FileCache::EvictDownTo(std::size_t count) {
  for (std::size_t chances = open_.size(); open_.size() > count;) {
    CachedFile& file = *open_.front();
    const std::lock_guard lock(file.mutex_);
    if (std::exchange(file.used_, false) && chances > 0) {
      --chances;
      open_.splice(open_.end(), open_, open_.begin());
    } else {
      file.descriptor_.reset();
      open_.pop_front();
    }
  }
}

CachedFile::~CachedFile() {
  const std::lock_guard lock(cache_->mutex_);
  if (descriptor_) cache_->open_.erase(position_);
}

std::shared_ptr<const FileDescriptor> CachedFile::IfOpen() const {
  const std::lock_guard lock(mutex_);
  used_ = descriptor_ != nullptr;
  return descriptor_;
}

std::shared_ptr<const FileDescriptor> CachedFile::Open(int* error) {
  if (auto open = IfOpen()) return open;
  int fd = -1;
  do {
    fd = ::open(path_.c_str(), O_RDONLY | O_CLOEXEC);
  } while (fd < 0 && errno == EINTR);
  if (fd < 0) {
    *error = errno;
    return nullptr;
  }
  auto opened = std::make_shared<const FileDescriptor>(fd);
  if (advice_ != POSIX_FADV_NORMAL) ::posix_fadvise(fd, 0, 0, advice_);
  const std::lock_guard cache_lock(cache_->mutex_);
  if (descriptor_) return descriptor_;  // another thread was quicker
  cache_->EvictDownTo(cache_->limit_ - 1);
  position_ = cache_->open_.insert(cache_->open_.end(), this);
  const std::lock_guard lock(mutex_);
  descriptor_ = opened;
  return opened;
}

void CachedFile::Advise(int advice) {
  advice_ = advice;
  if (const auto open = IfOpen()) ::posix_fadvise(open->get(), 0, 0, advice);
}

}  // namespace decree::store

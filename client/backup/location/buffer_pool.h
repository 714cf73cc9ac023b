// Reuses the large buffers of an upload. An allocator keeps freed ones for a while, for each
// thread, which would add half to the upload's memory. Thread-safe.
#pragma once

#include <cstddef>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace decree::bulk {

class BufferPool {
 public:
  explicit BufferPool(std::size_t capacity) : capacity_(capacity) {}

  // An empty buffer. Its pages take memory only once they are written.
  std::string Take() {
    std::string buffer;
    const std::lock_guard lock(mutex_);
    if (!free_.empty()) {
      buffer = std::move(free_.back());
      free_.pop_back();
    }
    buffer.clear();
    buffer.reserve(capacity_);
    return buffer;
  }

  void Return(std::string buffer) {
    const std::lock_guard lock(mutex_);
    if (buffer.capacity() >= capacity_) free_.push_back(std::move(buffer));
  }

 private:
  const std::size_t capacity_;
  std::mutex mutex_;
  std::vector<std::string> free_;
};

}  // namespace decree::bulk

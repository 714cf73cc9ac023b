// Memory that is freed all at once. It starts small, because a node may have thousands of arenas.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>
#include <vector>

namespace decree {

class Arena {
 public:
  // Aligned for pointers.
  void* Allocate(std::size_t bytes) {
    bytes = (bytes + alignof(void*) - 1) / alignof(void*) * alignof(void*);
    if (bytes > left_) {
      const std::size_t block = std::clamp(total_bytes_ / 2, kFirstBlockBytes, kMaxBlockBytes);
      if (bytes > block / 4) return NewBlock(bytes);  // the rest of the last block stays usable
      next_ = NewBlock(block);
      left_ = block;
    }
    left_ -= bytes;
    return std::exchange(next_, next_ + bytes);
  }

 private:
  static constexpr std::size_t kFirstBlockBytes = 512;
  static constexpr std::size_t kMaxBlockBytes = std::size_t{32} << 10;

  std::byte* NewBlock(std::size_t bytes) {
    total_bytes_ += bytes;
    blocks_.push_back(std::make_unique_for_overwrite<std::byte[]>(bytes));
    return blocks_.back().get();
  }

  std::vector<std::unique_ptr<std::byte[]>> blocks_;
  std::byte* next_ = nullptr;
  std::size_t left_ = 0;
  std::size_t total_bytes_ = 0;
};

}  // namespace decree

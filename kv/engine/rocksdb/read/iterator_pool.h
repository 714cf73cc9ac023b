// The idle iterators of one database. Building an iterator takes a quarter of a short scan's time.
#pragma once

#include <rocksdb/iterator.h>
#include <rocksdb/slice.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace decree::store {

// An iterator with the bounds to which it points. They may change before a seek.
struct BoundedIterator {
  std::string start;
  std::string end;
  rocksdb::Slice start_slice;
  rocksdb::Slice end_slice;
  std::unique_ptr<rocksdb::Iterator> iterator;
  std::uint64_t generation = 0;  // of its pool
};

// Thread-safe. It must be empty when its database closes.
class IteratorPool {
 public:
  // `idle` counts for all pools of a disk, because each iterator pins blocks in their cache.
  explicit IteratorPool(std::shared_ptr<std::atomic<int>> idle) : idle_(std::move(idle)) {}

  // If none is idle, the result has no iterator yet.
  std::unique_ptr<BoundedIterator> Take();
  void Return(std::unique_ptr<BoundedIterator> used);
  // Call it after a flush or compaction, whose inputs an older iterator would keep.
  void Clear();

 private:
  const std::shared_ptr<std::atomic<int>> idle_;
  std::mutex mutex_;
  std::vector<std::unique_ptr<BoundedIterator>> iterators_;
  std::uint64_t generation_ = 0;
};

}  // namespace decree::store

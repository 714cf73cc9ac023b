#include "kv/engine/rocksdb/read/iterator_pool.h"

#include "kv/base/check.h"

namespace decree::store {

std::unique_ptr<BoundedIterator> IteratorPool::Take() {
  const std::scoped_lock lock(mutex_);
  if (iterators_.empty()) {
    auto unused = std::make_unique<BoundedIterator>();
    unused->generation = generation_;
    return unused;
  }
  std::unique_ptr<BoundedIterator> idle = std::move(iterators_.back());
  iterators_.pop_back();
  --*idle_;
  return idle;
}

void IteratorPool::Return(std::unique_ptr<BoundedIterator> used) {
  constexpr int kMaxIdlePerDisk = 32;
  DECREE_CHECK(used && used->iterator);
  const std::scoped_lock lock(mutex_);
  if (used->generation != generation_ || *idle_ >= kMaxIdlePerDisk) return;
  ++*idle_;
  iterators_.push_back(std::move(used));
}

void IteratorPool::Clear() {
  std::vector<std::unique_ptr<BoundedIterator>> outdated;  // their deletion may remove files
  const std::scoped_lock lock(mutex_);
  ++generation_;
  *idle_ -= static_cast<int>(iterators_.size());
  outdated.swap(iterators_);
}

}  // namespace decree::store

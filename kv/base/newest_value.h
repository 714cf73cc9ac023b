// The newest of the immutable values that some threads offer, for others to read. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>

namespace decree {

// `Generation` tells how new a value is. Values of generation 0 are ignored and cost no lock.
template <class T>
class NewestValue {
 public:
  using Generation = std::uint32_t (T::*)() const;
  explicit NewestValue(Generation generation_of) : generation_of_(generation_of) {}

  void Offer(const std::shared_ptr<const T>& value) {
    const std::uint64_t generation = value ? (*value.*generation_of_)() : 0;
    if (generation <= generation_.load(std::memory_order_relaxed)) return;
    const std::lock_guard lock(mutex_);
    if (generation <= generation_) return;
    value_ = value;
    generation_ = generation;
  }

  std::shared_ptr<const T> Get() const {  // null: none was taken
    if (generation_ == 0) return nullptr;
    const std::lock_guard lock(mutex_);
    return value_;
  }

 private:
  const Generation generation_of_;
  mutable std::mutex mutex_;
  std::shared_ptr<const T> value_;
  std::atomic<std::uint64_t> generation_{0};
};

}  // namespace decree

// Bytes on their way to one link, gathered from any thread into one buffer that the writer swaps
// away whole: one write for whatever waited. The appender wakes the writer only if it sleeps.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <utility>

namespace decree {

class Outbox {
 public:
  explicit Outbox(std::size_t bound) : bound_(bound) {}

  struct Appended {
    bool refused = false;      // over the bound
    bool wake = false;         // the writer sleeps: post it
    std::uint64_t offset = 0;  // position in the stream of all that was ever appended
    std::size_t size = 0;
  };
  // `encode` appends to the string that it is given, under the lock, so that bytes are copied once.
  template <class Encoder>
  Appended Append(const Encoder& encode) {
    std::lock_guard lock(mutex_);
    const std::size_t begin = buffer_.size();
    encode(buffer_);
    if (buffer_.size() == begin) return {};
    if (buffer_.size() > bound_) {
      buffer_.resize(begin);
      return {.refused = true};
    }
    return {false, !std::exchange(awake_, true), taken_ + begin, buffer_.size() - begin};
  }

  // Swaps what waits into `into`. If nothing waits, the writer goes to sleep and false is returned.
  bool Take(std::string& into) {
    std::lock_guard lock(mutex_);
    into.clear();
    if (buffer_.empty()) {
      awake_ = false;
      return false;
    }
    into.swap(buffer_);
    const std::uint64_t begin = taken_;
    taken_ += into.size();
    for (auto range = cancelled_.rbegin(); range != cancelled_.rend(); ++range) {
      into.erase(range->first - begin, range->second);
    }
    cancelled_.clear();
    sent_ += into.size();
    if (into.empty()) awake_ = false;
    return !into.empty();
  }

  // Takes bytes back. False: they were taken, and may be on their way.
  bool Cancel(std::uint64_t offset, std::size_t size) {
    std::lock_guard lock(mutex_);
    if (offset < taken_) return false;
    cancelled_.emplace(offset, size);
    return true;
  }

  // Drops what waits. What lies in the stream at or above `from` and below `to` was never taken.
  struct Dropped {
    std::uint64_t from;
    std::uint64_t to;
  };
  Dropped Drop() {
    std::lock_guard lock(mutex_);
    const Dropped dropped{taken_, taken_ + buffer_.size()};
    taken_ = dropped.to;
    buffer_.clear();
    cancelled_.clear();
    awake_ = false;
    return dropped;
  }

  std::uint64_t sent() const {  // bytes that the writer took
    std::lock_guard lock(mutex_);
    return sent_;
  }
  std::size_t size() const {
    std::lock_guard lock(mutex_);
    return buffer_.size();
  }

 private:
  const std::size_t bound_;
  mutable std::mutex mutex_;
  std::string buffer_;
  std::map<std::uint64_t, std::size_t> cancelled_;  // offset -> size, none taken yet
  std::uint64_t taken_ = 0;
  std::uint64_t sent_ = 0;
  bool awake_ = false;
};

}  // namespace decree

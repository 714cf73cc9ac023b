// A reader-writer lock for many readers and one writing thread. Each reader has a cache line of its
// own, so reads scale with the threads, which they do not under std::shared_mutex. A writer goes
// before all readers that come after it.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

namespace decree {

inline constexpr std::size_t kReaderSlots = 32;
inline constexpr std::size_t kCacheLineBytes = 64;

// Below kReaderSlots. Threads take the slots in turn, so they share one only if there are more.
inline std::size_t ReaderSlotOfThisThread() {
  static std::atomic<std::size_t> threads{0};
  thread_local const std::size_t slot = threads++ % kReaderSlots;
  return slot;
}

// NOLINTBEGIN(readability-identifier-naming): the names are those that std::shared_lock calls
class ReaderBiasedLock {
 public:
  void lock_shared() {
    std::atomic<std::int32_t>& readers = slots_[ReaderSlotOfThisThread()].readers;
    for (++readers; writing_ != 0; ++readers) {
      unlock_shared();
      writing_.wait(1);
    }
  }
  void unlock_shared() {
    std::atomic<std::int32_t>& readers = slots_[ReaderSlotOfThisThread()].readers;
    if (--readers == 0 && writing_ != 0) readers.notify_one();
  }

  void lock() {
    writing_ = 1;
    for (const Slot& slot : slots_) {
      while (const std::int32_t readers = slot.readers) slot.readers.wait(readers);
    }
  }
  void unlock() {
    writing_ = 0;
    writing_.notify_all();
  }

 private:
  struct alignas(kCacheLineBytes) Slot {
    std::atomic<std::int32_t> readers{0};
  };

  std::array<Slot, kReaderSlots> slots_;
  alignas(kCacheLineBytes) std::atomic<std::int32_t> writing_{0};
};
// NOLINTEND(readability-identifier-naming)

}  // namespace decree

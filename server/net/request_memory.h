// Bounds the memory of the large requests and responses that the listeners of a node have in
// progress. A request reserves its estimated size first, and waits if that is not available.
// Small requests reserve nothing. Thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <mutex>

namespace decree::net {

class RequestMemory : public std::enable_shared_from_this<RequestMemory> {
 public:
  // Requests of one kind wait in arrival order. The kinds take turns, so that a get does not wait
  // for a whole queue of uploads.
  enum class Kind : std::uint8_t { kBody, kRead, kScan };

  // Destroying it returns its bytes, or gives up its place in the queue.
  class Reservation {
   public:
    Reservation(std::shared_ptr<RequestMemory> memory, Kind kind, std::uint64_t bytes,
                std::function<void()> on_granted);
    ~Reservation();
    Reservation(const Reservation&) = delete;
    Reservation& operator=(const Reservation&) = delete;

    bool granted() const { return granted_; }
    void ShrinkTo(std::uint64_t bytes);  // only if granted; never grows

   private:
    friend class RequestMemory;

    const std::shared_ptr<RequestMemory> memory_;
    std::list<Reservation*>& queue_;
    std::uint64_t bytes_;
    const std::function<void()> on_granted_;
    std::list<Reservation*>::iterator position_;  // in queue_, until it is granted
    std::atomic<bool> granted_{false};
  };

  explicit RequestMemory(std::uint64_t limit_bytes) : limit_bytes_(limit_bytes) {}

  // If the result is not granted at once, `on_granted` runs later, on any thread and under a lock:
  // it must only post a task. A request above the limit is granted when it is alone.
  std::unique_ptr<Reservation> Reserve(Kind kind, std::uint64_t bytes,
                                       std::function<void()> on_granted);
  bool HasWaiting() const;

 private:
  bool Fits(std::uint64_t bytes) const;
  void GrantWaiting();

  const std::uint64_t limit_bytes_;
  mutable std::mutex mutex_;
  std::uint64_t reserved_bytes_ = 0;
  std::array<std::list<Reservation*>, 3> queues_;  // by Kind
  std::size_t next_queue_ = 0;
  std::size_t waiting_ = 0;
};

// ---- what to reserve; 0: nothing ----

// Bodies and responses up to this size are bounded by the number of connections alone.
inline constexpr std::uint64_t kSmallMessageBytes = std::uint64_t{16} << 10;

// A body is copied into a command, a log entry, the log's write buffer and messages to peers.
inline std::uint64_t MemoryForBody(std::uint64_t body_bytes) { return 4 * body_bytes; }
// A full page of 4 MiB, as rows and in its encodings. Its size is not known in advance.
inline constexpr std::uint64_t kMemoryForScanBytes = std::uint64_t{12} << 20;

// Predicts the size of the next read's response from recent ones. Reserving for the largest value
// every time would limit the concurrency of small reads.
class ReadSizeEstimate {
 public:
  std::uint64_t MemoryForRead() const;
  void OnResponse(std::uint64_t bytes);

 private:
  // Concurrent updates may overwrite each other, which does an estimate no harm.
  std::atomic<std::uint64_t> bytes_{std::uint64_t{1} << 20};
};

}  // namespace decree::net

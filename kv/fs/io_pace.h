// Decides how much of the time a disk's background work may run, from the delays that requests see.
// It has no clock and no lock; IoScheduler adds both.
#pragma once

#include <array>
#include <cstdint>

#include "kv/base/time.h"

namespace decree::store {

enum class IoPriority : std::uint8_t {
  kNormal,
  kHigh,    // repairs, flushes, and compactions that are falling behind
  kUrgent,  // writes are about to stall: never paused
};

class IoPace {
 public:
  // A share is running time per elapsed time, summed over the threads of one priority.
  static constexpr double kMinShare = 1.0 / 8;
  static constexpr double kMinHighShare = 1.0 / 2;
  static constexpr double kMaxShare = 4;
  // A longer slice has waited for something else, such as a hanging disk.
  static constexpr Duration kMaxChargedSlice = 5ms;

  // A log sync that carried client writes.
  void OnSync(Instant now, Duration took);
  // A worker that serves requests ran a due task this much too late.
  void OnWorkerDelay(Instant now, Duration delay);
  // Background work has run from `began` until `now`, which counts `weight` times. Returns when it
  // may continue.
  Instant EndSlice(Instant began, Instant now, IoPriority priority, double weight = 1);

  bool IsIdle(Instant now) const { return now >= busy_until_; }
  double ShareOf(IoPriority priority, Instant now) const;

 private:
  struct Window {
    Instant began;
    std::uint32_t samples = 0;
    std::uint32_t delayed = 0;
    bool limited = false;  // background work has paused
  };

  void AddSample(Instant now, bool delayed);

  double share_ = 2 * kMinShare;
  double median_sync_ns_ = 0;
  Window window_;
  Instant busy_until_;
  std::array<Instant, 2> free_at_{};  // for kNormal and kHigh
};

}  // namespace decree::store

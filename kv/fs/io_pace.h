// Decides how much of the time a disk's background work may run, from the delays that requests see.
// It has no clock and no lock; IoScheduler adds both.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <utility>

#include "kv/base/client_activity.h"
#include "kv/base/io_priority.h"
#include "kv/base/time.h"

namespace decree::store {

class IoPace {
 public:
  // A share is running time per elapsed time, summed over the threads of one priority.
  static constexpr double kMinShare = 1.0 / 8;
  static constexpr double kMinHighShare = 1.0 / 2;
  static constexpr double kMaxShare = 4;
  // A longer slice has waited for something else, such as a hanging disk.
  static constexpr Duration kMaxChargedSlice = 5ms;

  void SetClients(std::shared_ptr<const ClientActivity> clients) { clients_ = std::move(clients); }
  void OnWorkerLoad(double load) { worker_load_ = load; }
  // A log sync that carried client writes.
  void OnSync(Instant now, Duration took);
  // A worker that serves requests ran a due task this much too late.
  void OnWorkerDelay(Instant now, Duration delay);
  // Background work has run from `began` until `now`, which counts `weight` times. Returns when it
  // may continue. `computed`: it is awaited and needed only a CPU, so it counts less.
  Instant EndSlice(Instant began, Instant now, IoPriority priority, double weight = 1,
                   bool computed = false);

  bool IsIdle(Instant now) const { return !clients_ || !clients_->IsActive(now); }
  bool IsSaturated() const;  // the workers, so that CPU time limits the requests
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
  std::shared_ptr<const ClientActivity> clients_;
  double worker_load_ = 0;
  std::array<Instant, 2> free_at_{};  // for kNormal and kHigh
};

}  // namespace decree::store

// Paces all background work of one disk: flushes, compactions, snapshots, digests, backups and file
// deletion. Such work runs inside a PacedScope and calls YieldToRequests often, which cuts it into
// short slices with pauses in between. IoPace decides on the pauses.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>

#include "kv/fs/disk_counts.h"
#include "kv/fs/io_pace.h"

namespace decree::store {

// Thread-safe. Its mutex is never held during I/O or a pause.
class IoScheduler {
 public:
  void SetClients(
      std::shared_ptr<const ClientActivity> clients);  // on CLOCK_BOOTTIME, as workers are
  void OnWorkerLoad(double load);
  void OnSync(Duration took);
  void OnWorkerDelay(Duration delay);
  bool IsSaturated() const;
  void Count(DiskCounts& counts) const;

 private:
  friend class PacedScope;
  Instant EndSlice(Instant began, Instant now, IoPriority priority, double weight, bool computed);

  mutable std::mutex mutex_;
  IoPace pace_;
  Duration running_{};
  Duration paused_{};
};

// While it exists, the calling thread does background work for this scheduler. Scopes do not nest.
class PacedScope {
 public:
  // The priority is asked for after each slice, because a long job may become urgent.
  PacedScope(IoScheduler& scheduler, std::function<IoPriority()> priority);
  ~PacedScope();
  PacedScope(const PacedScope&) = delete;
  PacedScope& operator=(const PacedScope&) = delete;

 private:
  friend void YieldToRequests();
  friend void SetPacedWeight(double weight);
  friend void UseIdleCpu();
  friend std::size_t PacedPieceBytes(std::size_t usual);
  void EndSlice(Instant now);
  void YieldCpu(Instant now);

  IoScheduler& scheduler_;
  const std::function<IoPriority()> priority_;
  Instant slice_began_;
  Instant next_yield_ = kNever;
  double weight_ = 1;
  std::optional<long> blocks_;  // how often the thread had blocked before the slice; see UseIdleCpu
};

// Pauses if this thread is in a PacedScope and has used up its slice. The caller must hold no lock
// that a request could need.
void YieldToRequests();
// For a job that also causes work on unpaced threads: the slices of this thread's PacedScope, if it
// has one, count `weight` times against the share.
void SetPacedWeight(double weight);
// For long work that mostly computes, and whose end is awaited: this thread's PacedScope, if it has
// one, may exceed the share while it only computes.
void UseIdleCpu();
// How much of a file to write or free in one step. Small steps keep log syncs fast, but each costs
// CPU time. In a PacedScope beside saturated workers, that matters more, and steps are larger.
std::size_t PacedPieceBytes(std::size_t usual);
bool IsPaced();  // this thread is in a PacedScope

}  // namespace decree::store

// Files are written and freed in small pieces, so that a log sync never queues behind much. Some
// background work is not paced: reads of blob files, opening a database and taking a checkpoint.
#include "kv/fs/io_scheduler.h"

#include <sys/resource.h>

#include <chrono>
#include <ctime>
#include <thread>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/process_exit.h"

namespace decree::store {
namespace {

// A put wakes about ten threads in sequence, and each may have to wait for the end of a slice.
constexpr Duration kSlice = 250us;
// The kernel often queues a woken thread behind this one. A lower priority would avoid that, but
// this thread could then starve while it holds a lock.
constexpr Duration kYieldInterval = 30us;
// After a yield this long, the slice yields no more: a busy thread would take the CPU each time.
constexpr Duration kLongYield = 1ms;

thread_local PacedScope* paced_scope = nullptr;

Instant SteadyNow() {
  timespec time{};
  clock_gettime(CLOCK_BOOTTIME, &time);
  return Instant{} + std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

// A wait for the disk counts, and one for a CPU does not.
long TimesBlocked() {
  rusage usage{};
  getrusage(RUSAGE_THREAD, &usage);
  return usage.ru_nvcsw;
}

}  // namespace

void IoScheduler::SetClients(std::shared_ptr<const ClientActivity> clients) {
  const std::lock_guard lock(mutex_);
  pace_.SetClients(std::move(clients));
}

void IoScheduler::OnWorkerLoad(double load) {
  const std::lock_guard lock(mutex_);
  pace_.OnWorkerLoad(load);
}

void IoScheduler::OnSync(Duration took) {
  const std::lock_guard lock(mutex_);
  pace_.OnSync(SteadyNow(), took);
}

void IoScheduler::OnWorkerDelay(Duration delay) {
  const std::lock_guard lock(mutex_);
  pace_.OnWorkerDelay(SteadyNow(), delay);
}

bool IoScheduler::IsSaturated() const {
  const std::lock_guard lock(mutex_);
  return pace_.IsSaturated();
}

void IoScheduler::Count(DiskCounts& counts) const {
  const std::lock_guard lock(mutex_);
  counts.background_share = pace_.ShareOf(IoPriority::kNormal, SteadyNow());
  counts.background_running = running_;
  counts.background_paused = paused_;
}

Instant IoScheduler::EndSlice(Instant began, Instant now, IoPriority priority, double weight,
                              bool computed) {
  const std::lock_guard lock(mutex_);
  const Instant resume_at = pace_.EndSlice(began, now, priority, weight, computed);
  running_ += now - began;
  paused_ += resume_at - now;
  return resume_at;
}

PacedScope::PacedScope(IoScheduler& scheduler, std::function<IoPriority()> priority)
    : scheduler_(scheduler), priority_(std::move(priority)), slice_began_(SteadyNow()) {
  DECREE_CHECK(paced_scope == nullptr);
  paced_scope = this;
}

// Also pauses, or a series of short jobs would never do so.
PacedScope::~PacedScope() {
  EndSlice(SteadyNow());
  paced_scope = nullptr;
}

void PacedScope::EndSlice(Instant now) {
  const bool computed = blocks_ && TimesBlocked() == *blocks_;
  const Instant resume_at = scheduler_.EndSlice(slice_began_, now, priority_(), weight_, computed);
  if (resume_at > now) std::this_thread::sleep_for(resume_at - now);
  PauseIfExiting();
  if (blocks_) blocks_ = TimesBlocked();
  slice_began_ = SteadyNow();
  // Saturated workers would gain nothing, because they lose this CPU time sooner or later.
  const bool yields = resume_at > now && !scheduler_.IsSaturated();
  next_yield_ = yields ? slice_began_ + kYieldInterval : kNever;
}

void PacedScope::YieldCpu(Instant now) {
  std::this_thread::yield();
  const Duration away = SteadyNow() - now;
  slice_began_ = slice_began_ + away;
  next_yield_ = away < kLongYield ? now + away + kYieldInterval : kNever;
}

void SetPacedWeight(double weight) {
  if (paced_scope != nullptr) paced_scope->weight_ = weight;
}

void UseIdleCpu() {
  if (paced_scope != nullptr) paced_scope->blocks_ = TimesBlocked();
}

std::size_t PacedPieceBytes(std::size_t usual) {
  constexpr std::size_t kSaturatedFactor = 4;
  return IsPaced() && paced_scope->scheduler_.IsSaturated() ? kSaturatedFactor * usual : usual;
}

bool IsPaced() { return paced_scope != nullptr; }

void YieldToRequests() {
  if (paced_scope == nullptr) return;
  const Instant now = SteadyNow();
  if (now - paced_scope->slice_began_ >= kSlice) return paced_scope->EndSlice(now);
  if (now >= paced_scope->next_yield_) paced_scope->YieldCpu(now);
}

}  // namespace decree::store

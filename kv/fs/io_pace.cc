#include "kv/fs/io_pace.h"

#include <algorithm>

#include "kv/base/check.h"

namespace decree::store {
namespace {

// The share changes once per window. One that does not get enough samples is dropped.
constexpr std::uint32_t kWindowSamples = 16;
constexpr Duration kMaxWindow = 1s;
constexpr Duration kMinWindow = 50ms;

// A sync is delayed if it takes twice the median plus this. Timers are about 1 ms late anyway.
constexpr double kSyncMarginNs = 1e6;
constexpr Duration kMaxWorkerDelay = 3ms;
constexpr double kMedianStep = 1.0 / 256;

// The share holds steady when one sample in a hundred is delayed, so that p99 is hardly affected.
constexpr double kShrinkPerDelayed = 0.9;
constexpr double kGrowthPerSample = 0.001;

// Of awaited work that only computes. With less, it would hardly pause even at the smallest share.
constexpr double kComputingWeight = 1.0 / 3;
constexpr double kSaturatedLoad = 0.7;

}  // namespace

void IoPace::OnSync(Instant now, Duration took) {
  const auto took_ns = static_cast<double>(std::max<Duration>(took, 1ns).count());
  if (median_sync_ns_ == 0) median_sync_ns_ = took_ns;
  // Unlike an average, this estimate is not raised by the stalls that it has to detect.
  median_sync_ns_ *= took_ns > median_sync_ns_ ? 1 + kMedianStep : 1 - kMedianStep;
  AddSample(now, took_ns > 2 * median_sync_ns_ + kSyncMarginNs);
}

void IoPace::OnWorkerDelay(Instant now, Duration delay) { AddSample(now, delay > kMaxWorkerDelay); }

void IoPace::AddSample(Instant now, bool delayed) {
  if (now - window_.began > kMaxWindow) window_ = {.began = now};
  ++window_.samples;
  window_.delayed += delayed ? 1 : 0;
  if (window_.samples < kWindowSamples || now - window_.began < kMinWindow) return;
  // A share that was not used up has not been tested, so it does not grow.
  if (window_.limited) share_ *= 1 + kGrowthPerSample * window_.samples;
  for (std::uint32_t i = 0; i < window_.delayed; ++i) share_ *= kShrinkPerDelayed;
  share_ = std::clamp(share_, kMinShare, kMaxShare);
  window_ = {.began = now};
}

bool IoPace::IsSaturated() const { return worker_load_ >= kSaturatedLoad; }

double IoPace::ShareOf(IoPriority priority, Instant now) const {
  if (priority == IoPriority::kUrgent || IsIdle(now)) return kMaxShare;
  return priority == IoPriority::kHigh ? std::max(share_, kMinHighShare) : share_;
}

Instant IoPace::EndSlice(Instant began, Instant now, IoPriority priority, double weight,
                         bool computed) {
  DECREE_CHECK(began <= now && weight >= 1);
  if (priority == IoPriority::kUrgent || IsIdle(now)) return now;
  const Duration charged = std::min(now - began, kMaxChargedSlice);
  if (computed) weight *= kComputingWeight;
  // Saturated workers lose this CPU time sooner or later, and are slower until the work has ended.
  // It must not wait behind the flushes that they cause.
  if (computed && IsSaturated()) priority = IoPriority::kHigh;
  const auto cost = std::chrono::duration_cast<Duration>(weight * charged / ShareOf(priority, now));
  Instant& free_at = free_at_.at(static_cast<std::size_t>(priority));
  free_at = std::max(free_at, now - charged) + cost;
  window_.limited = window_.limited || free_at > now;
  return std::max(now, free_at);
}

}  // namespace decree::store

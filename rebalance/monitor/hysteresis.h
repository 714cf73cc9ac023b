// Keeps fluctuating measurements from causing one action after another.
#pragma once

#include <algorithm>
#include <cmath>
#include <optional>

#include "kv/base/time.h"
#include "rebalance/placement/monitor_history.h"

namespace decree::rebalance {

// A fault counts until it has been absent for a while, and twice as long after each relapse.
class Probation {
 public:
  static constexpr Duration kShortest = 30s;
  static constexpr Duration kLongest = 16min;
  static constexpr Duration kForgivenAfter = 60min;

  void OnFault(Instant now) {
    if (!Active(now)) length_ = Remembered(now) ? std::min(2 * length_, kLongest) : kShortest;
    ends_ = now + length_;
  }
  bool Active(Instant now) const { return Left(now) > Duration::zero(); }
  Duration Left(Instant now) const {
    return ends_ ? std::max(*ends_ - now, Duration()) : Duration();
  }
  bool Remembered(Instant now) const { return ends_ && now - *ends_ < kForgivenAfter; }

  // `time_ms` is the replicated time at `now`. Only for one that is remembered.
  ProbationRecord Save(Instant now, WallMs time_ms) const {
    const std::int64_t ends_ms = static_cast<std::int64_t>(time_ms) + (ends_.value() - now) / 1ms;
    return {static_cast<WallMs>(std::max<std::int64_t>(ends_ms, 0)),
            static_cast<std::uint64_t>(length_ / 1ms)};
  }
  // A clock that was set back must not prolong it.
  void Restore(const ProbationRecord& record, Instant now, WallMs time_ms) {
    using Millis = std::chrono::milliseconds;
    length_ = Millis(std::min<std::uint64_t>(record.length_ms, kLongest / 1ms));
    const auto left_ms = static_cast<std::int64_t>(record.ends_ms - time_ms);
    ends_ = now + Millis(std::clamp<std::int64_t>(left_ms, -kForgivenAfter / 1ms, length_ / 1ms));
  }

 private:
  std::optional<Instant> ends_;
  Duration length_{};
};

// An average over about half a minute, and a steady copy of it. The copy stays constant until the
// average leaves a band around it. It then follows until the average has converged, so that it
// stops in the middle of the new fluctuations.
class SteadyAverage {
 public:
  // Differences up to `noise` never count. Returns whether the average has left the band.
  bool Add(double sample, Duration elapsed, Instant now, double noise) {
    const double weight = std::min(1.0, std::chrono::duration<double>(elapsed) / kWindow);
    average_ += (sample - average_) * (follows_until_ ? weight : 1);
    const bool left = !follows_until_ || std::abs(average_ - anchor_) > kBand * anchor_ + noise;
    if (left) {
      follows_until_ = now + kFollowsFor;
      anchor_ = average_;
    }
    if (now < *follows_until_) {
      steady_ = average_;
    } else {
      anchor_ = steady_;
    }
    return left;
  }
  // For a known change, which may be too small to leave the band.
  void Follow(Instant now) {
    if (follows_until_) follows_until_ = now + kFollowsFor;
  }
  void Halve(Instant now) {
    anchor_ = steady_ = average_ /= 2;
    Follow(now);
  }
  double average() const { return average_; }
  double steady() const { return steady_; }

 private:
  static constexpr Duration kWindow = 30s;
  static constexpr Duration kFollowsFor = 5 * kWindow;
  static constexpr double kBand = 0.2;

  double average_ = 0;
  double steady_ = 0;
  double anchor_ = 0;  // the middle of the band
  std::optional<Instant> follows_until_;
};

}  // namespace decree::rebalance

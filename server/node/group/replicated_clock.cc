#include "server/node/group/replicated_clock.h"

#include <algorithm>
#include <cstdlib>

#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

// A replica that knew the time this recently trusts it, unless the offset has changed.
constexpr Duration kRecentlyConfirmed = 5s;

}  // namespace

void ReplicatedClock::Follow(Instant now, WallMs leader_time, std::int64_t offset_ms) {
  const WallMs expected = Expected(now);
  const bool late = anchored_ && leader_time < expected;
  if (late) SOMETIMES(clock_leaders_time_came_late);
  if (expected < AddMs(leader_time, kClockToleranceMs)) {
    confirmed_ = now;
    offset_ms_ = offset_ms;  // so that Lead takes only a later one for a change
  }
  Anchor(now, late ? expected - 1 : leader_time);
}

// Where estimates differ, the lower one is taken: keys then live longer, never shorter.
void ReplicatedClock::Lead(Instant now, const ClockReading& cluster, WallMs floor,
                           std::int64_t offset_ms) {
  const bool offset_changed = offset_ms != offset_ms_;
  offset_ms_ = offset_ms;
  last_ = 0;
  if (!anchored_ && !cluster.from_majority && floor != 0) {
    // The clocks at hand may all be wrong, so the outage counts neither now nor later.
    Anchor(now, floor);
    UpdateOffset(floor, cluster.latest);
    offset_ms_ = std::min(offset_ms_, offset_ms);
    return;
  }
  if (!anchored_) {
    Anchor(now, std::max(AddMs(0, cluster.earliest + offset_ms), floor));
    // Writes of this term may have been made at the latest time. A smaller offset keeps the next
    // restart from counting the width of the interval as elapsed.
    if (cluster.earliest != cluster.latest) UpdateOffset(anchor_time_, cluster.latest);
    return;
  }
  // Another leader may have resumed at an earlier time, which changes the offset. Its heartbeats
  // only looked late to this replica, or never arrived.
  if (!offset_changed && now - confirmed_ < kRecentlyConfirmed) return;
  const WallMs latest = AddMs(0, cluster.latest + offset_ms);
  if ((cluster.from_majority || offset_changed) &&
      Expected(now) >= AddMs(latest, kClockToleranceMs)) {
    Anchor(now, std::max(latest, floor));
  }
}

WallMs ReplicatedClock::Read(Instant now, const ClockReading& cluster, WallMs floor) {
  DECREE_CHECK(anchored_);
  confirmed_ = now;
  const WallMs expected = Expected(now);
  const std::int64_t shown = static_cast<std::int64_t>(std::max(expected, floor)) - offset_ms_;
  const bool consistent =
      shown > cluster.earliest - kClockToleranceMs && shown < cluster.latest + kClockToleranceMs;
  // Following small differences keeps drift from adding up.
  const bool follow = consistent && cluster.agreed();
  const WallMs time = std::max(follow ? AddMs(0, cluster.latest + offset_ms_) : expected, floor);
  if (time != expected) Anchor(now, time);
  if (!consistent && cluster.from_majority) {
    SOMETIMES(clock_wall_not_trusted);
    UpdateOffset(time, cluster.latest);
  }
  last_ = std::max(last_, time);
  return last_;
}

WallMs ReplicatedClock::Expected(Instant now) const {
  if (!anchored_) return 0;
  return anchor_time_ + static_cast<WallMs>((now - anchor_) / milliseconds(1));
}

void ReplicatedClock::Anchor(Instant now, WallMs time) {
  anchored_ = true;
  anchor_ = now;
  anchor_time_ = time;
}

void ReplicatedClock::UpdateOffset(WallMs time, std::int64_t cluster_time) {
  offset_ms_ = static_cast<std::int64_t>(time) - cluster_time;
  if (std::abs(offset_ms_) < kClockToleranceMs / 2) offset_ms_ = 0;
}

}  // namespace decree::node

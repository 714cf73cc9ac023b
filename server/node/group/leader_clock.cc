#include "server/node/group/leader_clock.h"

#include <algorithm>

#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

// A shard can have a quorum while the cluster has none. It then resumes where it stopped.
constexpr Duration kMaxWaitForClocks = 1s;

}  // namespace

void LeaderClock::OnElected() {
  started_ = false;
  inherited_.reset();
  waits_until_.reset();
  proposed_time_ms_ = 0;
  check_offset_ = true;
}

bool LeaderClock::Start() {
  DECREE_CHECK(replica_.ReadyLeader());
  if (started_) return true;
  // Those slots may change the offset.
  if (!inherited_) inherited_ = replica_.chosen();
  const store::MachineFacts& facts = machine_.facts();
  if (facts.applied < *inherited_) return false;
  const ClockReading cluster = ClusterTime();
  if (!clock_.anchored() && !cluster.final) {
    if (!waits_until_) waits_until_ = context_.Now() + kMaxWaitForClocks;
    if (context_.Now() < *waits_until_) return false;
    SOMETIMES(clock_resumed_without_agreement);
  }
  clock_.Lead(context_.Now(), cluster, facts.time_ms, facts.clock_offset_ms);
  logged_offset_ms_ = facts.clock_offset_ms;
  waits_until_.reset();
  return started_ = true;
}

Instant LeaderClock::start_deadline() const {
  return replica_.ReadyLeader() ? waits_until_.value_or(kNever) : kNever;
}

WallMs LeaderClock::Time() {
  const WallMs floor = std::max(machine_.facts().time_ms, proposed_time_ms_);
  if (!started_) return std::max(clock_.Expected(context_.Now()), floor);
  return clock_.Read(context_.Now(), ClusterTime(), floor);
}

WallMs LeaderClock::HeartbeatTime() { return started_ ? Time() : 0; }

bool LeaderClock::MustStoreOffset() {
  if (!started_ || !check_offset_) return false;
  Time();
  return check_offset_ = NewOffset().has_value();
}

std::optional<std::int64_t> LeaderClock::NewOffset() const {
  DECREE_CHECK(started_);
  if (clock_.offset_ms() == logged_offset_ms_) return std::nullopt;
  return clock_.offset_ms();
}

void LeaderClock::OnProposed(WallMs time) {
  DECREE_CHECK(time >= proposed_time_ms_);  // replicated time never falls
  proposed_time_ms_ = time;
  logged_offset_ms_ = NewOffset().value_or(logged_offset_ms_);
}

ClockReading LeaderClock::ClusterTime() const {
  return context_.env().cluster_clock().Read(context_.Now(), context_.env().executor().WallNow());
}

}  // namespace decree::node

#include "client/backup/location/ownership.h"

#include <utility>

#include "kv/base/bug.h"

namespace decree::bulk {
namespace {

// A proposal is confirmed within a few requests, so it stands for a heartbeat of this period.
constexpr std::chrono::milliseconds kProposalPeriod = std::chrono::seconds(2);
constexpr std::chrono::milliseconds kStoreTimeError = std::chrono::seconds(2);

}  // namespace

std::optional<Claim> OwnershipView::Owner() const {
  std::optional<Claim> owner = newest_backup;
  for (const Claim& claim : claims) {
    if (claim.confirmed && (!owner || claim.generation >= owner->generation)) owner = claim;
  }
  return owner;
}

// Only time in which the location was watched counts, so that its outage displaces no owner.
bool Ownership::Silence::HasLasted(const SeenHeartbeat& heartbeat,
                                   std::chrono::milliseconds max_credit,
                                   std::chrono::milliseconds now) {
  if (version_ == heartbeat.version) {
    watched_ += std::min(now - seen_at_, heartbeat.period);
  } else {
    // A heartbeat that has just changed is young, whatever the store's clock says.
    credit_ = std::clamp(heartbeat.age - kStoreTimeError, {}, max_credit);
    if (version_) credit_ = {};
    watched_ = {};
  }
  version_ = heartbeat.version;
  seen_at_ = now;
  if (std::exchange(interrupted_, false)) watched_ = {};
  return credit_ + watched_ >= kSilentPeriods * heartbeat.period;
}

void Ownership::OnError() {
  proposed_ = 0;
  if (DECREE_BUG(CLAIM_COUNTS_OUTAGE)) return;
  owner_silence_.Interrupt();
  rival_silence_.Interrupt();
}

// An old heartbeat is still watched for half the time, because an outage may have just ended. The
// backups of release 0.7.0 are too rare for that.
bool Ownership::HasStopped(const Claim& owner, const OwnershipView& view,
                           std::chrono::milliseconds now) {
  if (!view.heartbeat || DECREE_BUG(CLAIM_IGNORES_HEARTBEAT)) return true;
  const std::chrono::milliseconds limit = kSilentPeriods * view.heartbeat->period;
  return owner_silence_.HasLasted(*view.heartbeat, owner.generation == 0 ? limit : limit / 2, now);
}

Ownership::Decision Ownership::ClaimAbove(std::uint64_t generation, const OwnershipView& view,
                                          std::chrono::milliseconds now) {
  const std::uint64_t proposed = std::exchange(proposed_, 0);
  std::uint64_t next = std::max(generation + 1, cluster_.min_generation);
  std::optional<Claim> rival;
  for (const Claim& claim : view.claims) {
    if (claim.generation <= generation) continue;
    if (claim.cluster == cluster_.id) {
      next = std::max(next, claim.generation);
    } else if (!rival || claim.generation > rival->generation) {
      rival = claim;
    }
  }
  if (rival && !DECREE_BUG(CLAIM_IGNORES_RIVAL)) {
    // Two rivals wait for different times, or they could collide again and again.
    const SeenHeartbeat beat{(rival->cluster < cluster_.id ? 2 : 1) * kProposalPeriod,
                             rival->generation ^ rival->cluster, rival->age};
    const bool waits = mode_ == Mode::kSucceed &&
                       !rival_silence_.HasLasted(beat, kSilentPeriods * beat.period, now);
    if (waits) return {Action::kAwaitRival, rival->generation, rival->cluster};
    next = std::max(next, rival->generation + 1);
  }
  // Only a listing that began after our own write proves that there is no rival.
  if (next == proposed) return {Action::kConfirm, next, cluster_.id};
  proposed_ = next;
  return {Action::kPropose, next, cluster_.id};
}

Ownership::Decision Ownership::Decide(const OwnershipView& view, std::chrono::milliseconds now) {
  const auto leave = [this](Action action, const Claim& owner) {
    proposed_ = 0;
    return Decision{action, owner.generation, owner.cluster};
  };
  if (mode_ == Mode::kSucceed && !view.created && !DECREE_BUG(MISSING_LOCATION_IS_EMPTY)) {
    return leave(Action::kAwaitCreation, {});
  }
  const std::optional<Claim> owner = view.Owner();
  if (!owner) return ClaimAbove(0, view, now);
  if (owner->cluster == cluster_.id) {
    const bool current = owner->confirmed && owner->generation >= cluster_.min_generation;
    if (current) return leave(Action::kOwn, *owner);
  } else if (mode_ == Mode::kContinue && !DECREE_BUG(BACKUP_BURIES_OTHER_CLUSTER)) {
    return leave(Action::kRefuse, *owner);
  } else if (mode_ == Mode::kSucceed && !HasStopped(*owner, view, now)) {
    return leave(Action::kAwaitOwner, *owner);
  }
  return ClaimAbove(owner->generation, view, now);
}

}  // namespace decree::bulk

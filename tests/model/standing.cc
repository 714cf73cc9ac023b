#include "tests/model/standing.h"

#include <algorithm>
#include <bit>

#include "tests/model/normal.h"

namespace decree::consensus::model {
namespace {

std::uint8_t BitOf(ReplicaId id) { return static_cast<std::uint8_t>(1u << id.value); }

bool AreApart(const Standing& one, const Standing& other) {  // the halves of a split
  return one.range.last() < other.range.first() || other.range.last() < one.range.first();
}

// One that leads a later ballot beside a lease, or reads by a lease of its own.
bool Clash(const Standing& holder, const Standing& other) {
  return !AreApart(holder, other) && holder.lease && (other.leads > holder.lease || other.lease);
}

}  // namespace

Standing StandingOf(const Local& local) {
  const Replica& replica = local.replica;
  Standing standing;
  standing.self = BitOf(replica.self());
  standing.promised = local.disk.promised;
  standing.range = replica.range();
  standing.durable = replica.durable_chosen();
  for (const Member& voter : replica.config().voters) standing.voters |= BitOf(voter.id);
  standing.applied = replica.applied();
  standing.received = replica.received();
  if (replica.ReadLeaseUntil() > local.Now()) standing.read_lease = replica.promised();
  if (replica.role() != Role::kLeader) return standing;
  standing.leads = replica.promised();
  standing.sealing = ModelAccess::Sealing(replica);
  const Vote* last = replica.VoteAt(ModelAccess::NextSlot(replica).Prev());
  if (standing.sealing && last != nullptr && last->decree.kind == DecreeKind::kSplit) {
    standing.splits_at = last->slot;
  }
  standing.lease = ModelAccess::LeaseOf(replica, local.Now());
  return standing;
}

const std::string* UnderALease(const Standings& all, std::size_t acted) {
  static const std::string kTwo = "INV-11 a later ballot is led while a lease is held";
  const Standing& changed = *all[acted];
  const bool clash = std::any_of(all.begin(), all.end(), [&](const Standing* other) {
    return other != &changed && (Clash(changed, *other) || Clash(*other, changed));
  });
  return clash ? &kTwo : nullptr;
}

const std::string* StaleHolder(const Standings& all) {
  static const std::string kBehind = "a stale holder: it has not received an applied slot";
  static const std::string kDeposed = "a stale holder: a later ballot has a leader";
  for (const Standing* holder : all) {
    if (!holder->read_lease) continue;
    for (const Standing* other : all) {
      if (AreApart(*holder, *other)) continue;
      if (other->applied > holder->received) return &kBehind;
      if (other->leads > holder->read_lease) return &kDeposed;
    }
  }
  return nullptr;
}

const std::string* ReadsBesideItsSeal(const Standing& leader) {
  static const std::string kKept = "INV-17 a lease is held beside an own Seal";
  return leader.sealing && leader.lease ? &kKept : nullptr;
}

const std::string* SplitsBeforeItsTwins(const Standings& all, std::size_t acted) {
  static const std::string kEarly = "X5 a Split is proposed before the twins hold the log";
  const Standing& leader = *all[acted];
  if (!leader.splits_at) return nullptr;
  const auto holds = [&](const Standing* other) {
    return (other->self & leader.voters) == 0 && other->durable >= leader.splits_at.Prev();
  };
  return 2 * std::ranges::count_if(all, holds) < std::popcount(leader.voters) ? &kEarly : nullptr;
}

const std::string* WithoutPromises(const Standings& all, std::size_t acted) {
  static const std::string kAlone = "INV-16 leads without the promises of a majority";
  const Standing& leader = *all[acted];
  std::uint8_t promised = 0;
  for (const Standing* other : all) {
    if (other->promised >= leader.leads) promised |= other->self;
  }
  const int needed = std::popcount(leader.voters) / 2 + 1;
  return std::popcount(static_cast<std::uint8_t>(promised & leader.voters)) < needed ? &kAlone
                                                                                     : nullptr;
}

}  // namespace decree::consensus::model

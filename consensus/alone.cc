#include "consensus/alone.h"

#include <algorithm>
#include <utility>

#include "consensus/replica.h"
#include "consensus/split.h"
#include "kv/base/bug.h"

namespace decree::consensus {
namespace {

// The lost voters may have sealed the shard into an epoch that nobody here has heard of, and a
// map may know it: ours must be a later one.
constexpr std::uint64_t kEpochsOn = 4;

// A vote may have been chosen with the help of the lost voters, and acknowledged: all are kept, up
// to the first hole, above which none ever counted. The Seal takes the place of one that this voter
// voted for and does not know, which named members that are lost, too.
Slot LastKept(const Replica& replica) {
  for (Slot slot = replica.chosen();; slot = slot.Next()) {
    const Vote* vote = replica.VoteAt(slot.Next());
    const bool counts = vote != nullptr && vote->ballot.epoch == replica.config().epoch &&
                        !EndsEpoch(vote->decree.kind);
    if (!counts) return slot;
  }
}

}  // namespace

std::optional<Standing> StandingOf(ReplicaId self, Recovered recovered, bool is_child) {
  const ShardId shard = recovered.shard;
  const Replica replica(self, std::move(recovered), Options{}, 0, Instant{});
  const bool is_twin =
      is_child && replica.config().IsLearner(self) && !replica.range().IsAfterSplitOf(shard);
  if (replica.config().Find(self) == nullptr) return std::nullopt;
  const Slot last = replica.config().IsVoter(self) || is_twin ? LastKept(replica) : Slot{};
  return Standing{replica.config().epoch, replica.chosen(), last, self};
}

Standing Furthest(const std::vector<Standing>& members) {
  Standing voter;
  Standing learner;
  for (const Standing& member : members) {
    Standing& best = member.last < member.chosen ? learner : voter;
    best = std::max(best, member);
  }
  const bool beyond = std::pair(learner.epoch, learner.chosen) > std::pair(voter.epoch, voter.last);
  return beyond ? learner : voter;
}

std::optional<LoneEpoch> SealAlone(ReplicaId self, Recovered recovered, Epoch heard_of,
                                   std::vector<ShardRange> divided, bool is_child,
                                   const Blob& commands) {
  const ShardId shard = recovered.shard;
  const Slot watermark = recovered.watermark;
  const Replica replica(self, std::move(recovered), Options{}, 0, Instant{});
  LoneEpoch lone;
  lone.former = replica.config();
  lone.whole = replica.chosen() >= watermark;
  std::erase_if(divided, [&](const ShardRange& r) { return r.depth < replica.range().depth; });
  const auto goes_up = [shard](const ShardRange& r) { return r.HalfOf(shard) == r.Upper(); };
  if (lone.former.Find(self) == nullptr) return std::nullopt;
  if (std::ranges::none_of(divided, goes_up)) {
    const bool is_twin = is_child && !replica.range().IsAfterSplitOf(shard);
    if (is_twin || (lone.former.IsVoter(self) && lone.former.voters.size() == 1)) {
      return std::nullopt;
    }
  }
  Config config = lone.former;
  Slot slot = replica.chosen();
  const auto add = [&](const Decree& decree) {
    slot = slot.Next();
    config = Advance(config, slot, decree, shard);
    lone.record.chosen.push_back({slot, decree});
  };
  lone.last = LastKept(replica);
  lone.taken = lone.last.value - slot.value;
  while (slot < lone.last) add(replica.VoteAt(slot.Next())->decree);
  Decree seal;
  seal.kind = DecreeKind::kSeal;
  seal.next_voters = {*config.Find(self)};
  Decree start;
  start.kind = DecreeKind::kEpochStart;
  const Member absent{ReplicaId{UINT64_MAX}, seal.next_voters.front().node};
  if (DECREE_BUG(SURVIVOR_KEEPS_RANGE)) divided.clear();
  for (const ShardRange& range : divided) {
    add(MakeSplit({}, range, {goes_up(range) ? seal.next_voters.front() : absent}, {}));
    add(start);
  }
  const std::uint64_t behind = std::max(heard_of, config.epoch).value - config.epoch.value;
  for (std::uint64_t i = 0; i < behind + kEpochsOn; ++i) {
    if (i > 0) add(start);
    if (i == 1 && commands) add({.kind = DecreeKind::kCommandBatch, .payload = commands});
    seal.move = config.open_move;  // ended by it: its target is no member any more
    add(seal);
  }
  lone.record.watermark = slot;
  return lone;
}

}  // namespace decree::consensus

// The last resort of a shard whose majority is lost for good: one member goes on alone. Everything
// else in this directory keeps what a majority chose; this gives up what only the lost ones knew.
// For replicas that do not run, and only on the word of a person.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "consensus/output.h"

namespace decree::consensus {

// How far a member is: of several voters that are left, the greatest loses least.
struct Standing {
  Epoch epoch;
  Slot chosen;
  Slot last;  // that it voted for: those may be votes that nobody else has followed; learner: 0
  ReplicaId replica;
  auto operator<=>(const Standing&) const = default;
  DECREE_FIELDS(epoch, chosen, last, replica)
};
// None: it is no member. In a shard that a split creates (`is_child`), a twin counts as a voter.
std::optional<Standing> StandingOf(ReplicaId self, Recovered recovered, bool is_child = false);
// The one that loses least; no replica if there is none. A voter's votes may have been
// acknowledged, so a learner is taken only if it is beyond them.
Standing Furthest(const std::vector<Standing>& members);

struct LoneEpoch {
  Config former;            // the members until now
  Slot last;                // up to there its log goes on
  std::uint64_t taken = 0;  // slots of those that it voted for and does not know to be chosen
  bool whole = true;        // false: it has lost slots that it knew to be chosen (P9)
  Persist record;  // written to its log, it makes the replica the only voter of a later epoch
};

// None: it is no member, or is the only voter already. `heard_of` is the latest epoch of the shard
// that anybody knows. `divided` are the ranges that known Splits divided on the way to this shard,
// in order. The replica repeats those that it lacks, so that no hash gets two owners (X10).
// Without them, a twin (see `is_child` above) is no member. `commands`, unless null, are applied
// after all that is kept.
std::optional<LoneEpoch> SealAlone(ReplicaId self, Recovered recovered, Epoch heard_of = {},
                                   std::vector<ShardRange> divided = {}, bool is_child = false,
                                   const Blob& commands = nullptr);

}  // namespace decree::consensus

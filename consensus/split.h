// The decree that forks a shard's log (docs/internals/splits.md). Its twins, which were learners
// until then, go on as the upper half. All other members go on as the lower half.
#pragma once

#include <optional>
#include <vector>

#include "consensus/decree.h"
#include "kv/base/shard_range.h"

namespace decree::consensus {

// `range` is the parent's before the split. Without a move the twins need not be members: unsafe
// recovery repeats a Split on replicas that never heard of them.
Decree MakeSplit(MoveId move, const ShardRange& range, std::vector<Member> twin_voters,
                 std::vector<Member> twin_learners);

// The range that a Split divides. None: it is another decree, or malformed.
std::optional<ShardRange> DividedRange(const Decree& decree);

}  // namespace decree::consensus

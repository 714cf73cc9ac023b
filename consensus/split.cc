#include "consensus/split.h"

#include <memory>
#include <string>
#include <utility>

namespace decree::consensus {

Decree MakeSplit(MoveId move, const ShardRange& range, std::vector<Member> twin_voters,
                 std::vector<Member> twin_learners) {
  Decree split;
  split.kind = DecreeKind::kSplit;
  split.payload = std::make_shared<const std::string>(Encode(range));
  split.move = move;
  split.next_voters = std::move(twin_voters);
  split.next_learners = std::move(twin_learners);
  return split;
}

std::optional<ShardRange> DividedRange(const Decree& decree) {
  if (decree.kind != DecreeKind::kSplit) return std::nullopt;
  const Result<ShardRange> range = Decode<ShardRange>(View(decree.payload));
  if (!range || range->depth >= kMaxDepth) return std::nullopt;
  return *range;
}

}  // namespace decree::consensus

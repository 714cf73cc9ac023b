// Limits how many moves run the same step on a node at once. Small shards pass the byte limits
// almost freely, but each of their steps costs syncs and CPU time that requests would wait behind.
// Slots are granted in order of arrival. Worker 0 only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "kv/base/executor.h"
#include "kv/base/ids.h"

namespace decree::node {

enum class MoveStep : std::uint8_t { kCreate, kCopy, kDigest, kCutover, kCleanUp };

class MoveSlots {
 public:
  // A holder counts only for this long. A slower step is limited by bytes, or is stuck.
  static constexpr Duration kMaxHold = 250ms;
  static std::size_t Limit(MoveStep step);

  using Key = std::pair<NodeId, MoveStep>;

  // True if the move holds this slot; it gives up any other. If not, `resume` is posted once it
  // does, after `max_wait` at the latest, and the move must not call again before that.
  bool Acquire(Executor& executor, MoveId move, Key key, Duration max_wait, Task resume);
  // Also ends a wait, and then posts its `resume`.
  void Release(Executor& executor, MoveId move);
  void Clear();

 private:
  struct Claim {
    MoveId move;
    Instant until;  // the end of the wait, or of the hold
    Task resume;    // null once the slot is granted
  };

  void Grant(Executor& executor, Key key);
  void GrantAt(Executor& executor, Instant when, Key key);

  std::map<Key, std::vector<Claim>> claims_;  // in order of arrival
  std::map<MoveId, Key> keys_;
};

}  // namespace decree::node

#include "server/node/write_gate.h"

#include <algorithm>
#include <utility>

namespace decree::node {

void WriteGate::Enter(ShardId shard, std::size_t bytes, Instant latest, Turn turn) {
  if (waiting_ + bytes > max_waiting_bytes_ && HasWaiting(shard)) return turn(false);
  waiting_ += bytes;
  lanes_[shard].waiting.push_back({bytes, latest, std::move(turn)});
}

// In one round of writes the bound is halved, or grows by an eighth.
void WriteGate::Leave(ShardId shard, std::size_t bytes, Duration took) {
  Lane& lane = lanes_.at(shard);
  lane.inside -= bytes;
  inside_ -= bytes;
  if (took > wanted_) {
    bound_ -= std::min(bytes / 2, bound_ - kLeast);
  } else if (!lane.waiting.empty()) {
    bound_ = std::min(bound_ + bytes / 8, kMost);
  }
  DropIfIdle(shard, lane);
}

bool WriteGate::HasWaiting(ShardId shard) const {
  const auto lane = lanes_.find(shard);
  return lane != lanes_.end() && !lane->second.waiting.empty();
}

bool WriteGate::HasRoom(const Lane& lane) const {
  return inside_ < bound_ || lane.inside * lanes_.size() < bound_;
}

void WriteGate::DropIfIdle(ShardId shard, const Lane& lane) {
  if (lane.inside == 0 && lane.waiting.empty()) lanes_.erase(shard);
}

void WriteGate::Admit(ShardId shard, Instant now) {
  while (HasWaiting(shard)) {
    Lane& lane = lanes_.at(shard);
    const bool in_time = now <= lane.waiting.front().latest;
    if (in_time && !HasRoom(lane)) return;
    const Waiter next = std::move(lane.waiting.front());
    lane.waiting.pop_front();
    waiting_ -= next.bytes;
    if (in_time) {
      lane.inside += next.bytes;
      inside_ += next.bytes;
    }
    DropIfIdle(shard, lane);
    next.turn(in_time);
  }
}

void WriteGate::TurnAllAway() {
  for (auto lane = lanes_.begin(); lane != lanes_.end();) Admit(lane++->first, kNever);
}

}  // namespace decree::node

#include "server/node/write/write_gate.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace decree::node {

void WriteGate::Enter(ShardId shard, std::size_t bytes, Instant latest, Turn turn) {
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
  if (inside_ >= bound_ + kOverdraft) return false;
  return inside_ < bound_ || lane.inside * lanes_.size() < bound_;
}

void WriteGate::DropIfIdle(ShardId shard, const Lane& lane) {
  if (lane.inside == 0 && lane.waiting.empty() && !lane.starved) lanes_.erase(shard);
}

void WriteGate::Admit(ShardId shard, Instant now) {
  while (!starved_.empty() && HasRoom({})) {
    const ShardId next = starved_.front();
    starved_.pop_front();
    Lane& lane = lanes_.at(next);
    lane.starved = false;
    DropIfIdle(next, lane);
    AdmitFrom(next, now, 1);
  }
  AdmitFrom(shard, now, SIZE_MAX);
}

void WriteGate::AdmitFrom(ShardId shard, Instant now, std::size_t max_writes) {
  while (max_writes > 0 && HasWaiting(shard)) {
    Lane& lane = lanes_.at(shard);
    const bool in_time = now <= lane.waiting.front().latest;
    if (in_time && !HasRoom(lane)) {
      if (lane.inside == 0 && !std::exchange(lane.starved, true)) starved_.push_back(shard);
      return;
    }
    const Waiter next = std::move(lane.waiting.front());
    lane.waiting.pop_front();
    waiting_ -= next.bytes;
    if (in_time) {
      lane.inside += next.bytes;
      inside_ += next.bytes;
      --max_writes;
    }
    DropIfIdle(shard, lane);
    next.turn(in_time);
  }
}

void WriteGate::TurnAllAway() {
  for (auto lane = lanes_.begin(); lane != lanes_.end();) AdmitFrom(lane++->first, kNever, 1);
}

}  // namespace decree::node

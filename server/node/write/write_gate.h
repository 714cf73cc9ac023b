// Bounds the bytes that the leaders of one worker replicate at a time. Heartbeats and their answers
// queue behind those bytes, on the wire and before the disk: with too many, overload would depose
// leaders, and elections would take what is left of the goodput. The rest waits here.
//
// The bound follows how long writes take once they are through. Each shard keeps its order and has
// its share, one write at least: so one that is stuck holds up no other. The shares together may
// exceed the bound by kOverdraft; beyond that, shards take turns. One worker's.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <list>
#include <map>

#include "kv/base/ids.h"
#include "kv/base/time.h"

namespace decree::node {

class WriteGate {
 public:
  static constexpr std::size_t kLeast = std::size_t{1} << 20;
  static constexpr std::size_t kMost = std::size_t{32} << 20;
  static constexpr std::size_t kOverdraft = std::size_t{8} << 20;

  // Called once. True: the write goes on, and calls Leave at its end. False: it is turned away.
  using Turn = std::function<void(bool)>;

  // `wanted`: what a write shall take at most once it is through.
  explicit WriteGate(Duration wanted) : wanted_(wanted) {}

  // Small writes need not enter, unless they would overtake.
  bool Concerns(ShardId shard, std::size_t bytes) const {
    return bytes > kSmall || HasWaiting(shard);
  }
  // `latest`: from then on it is not worth beginning.
  void Enter(ShardId shard, std::size_t bytes, Instant latest, Turn turn);
  void Leave(ShardId shard, std::size_t bytes, Duration took);
  bool HasWaiting(ShardId shard) const;
  bool HasWaiting() const { return waiting_ != 0; }
  // After Enter or Leave, and inside no Turn. Shards with nothing inside go first.
  void Admit(ShardId shard, Instant now);
  void TurnAllAway();

 private:
  static constexpr std::size_t kSmall = 512;
  struct Waiter {
    std::size_t bytes;
    Instant latest;
    Turn turn;
  };
  struct Lane {
    std::size_t inside = 0;
    std::list<Waiter> waiting;
    bool starved = false;  // listed in starved_
  };

  bool HasRoom(const Lane& lane) const;
  void AdmitFrom(ShardId shard, Instant now, std::size_t max_writes);
  void DropIfIdle(ShardId shard, const Lane& lane);

  const Duration wanted_;
  std::size_t bound_ = 2 * kLeast;
  std::size_t inside_ = 0;
  std::size_t waiting_ = 0;
  std::map<ShardId, Lane> lanes_;  // of shards with writes inside or waiting
  std::deque<ShardId> starved_;    // have nothing inside, so only another shard can make room
};

}  // namespace decree::node

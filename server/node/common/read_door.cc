#include "server/node/common/read_door.h"

#include <array>
#include <thread>
#include <utility>

#include "kv/api/shard_ranges.h"
#include "kv/base/bug.h"
#include "kv/base/mark.h"

namespace decree::node {

void ReadDoor::Open(const store::KvMachine& rows, Instant until,
                    std::optional<std::int64_t> time_base) {
  if (rows_ != &rows) {
    if (const store::KvMachine* former = rows_) Leave(*former);
    rows_ = &rows;
  }
  if (time_base_ != time_base.value_or(INT64_MAX)) time_base_ = time_base.value_or(INT64_MAX);
  if (until_ns_ != until.ns) until_ns_ = until.ns;  // a store waits for all before it
  open_ = true;
}

void ReadDoor::Shut(const store::KvMachine& rows) {
  if (!IsOpenOf(rows) || DECREE_BUG_READ_DOOR_LEFT_OPEN) return;
  open_ = false;
  ++turn_;
  until_ns_ = 0;
}

void ReadDoor::Leave(const store::KvMachine& rows) {
  if (rows_ != &rows) return;
  Shut(rows);
  rows_ = nullptr;
  AwaitReaders();
}

// Who comes now finds no rows and goes, so that it takes one read at most.
void ReadDoor::AwaitReaders() const {
  while (inside_ != 0) std::this_thread::yield();
}

std::optional<Result<ReadResult>> ReadDoor::Read(std::string_view key, Executor& clock) const {
  struct Visit {
    std::atomic<std::uint32_t>& inside;
    explicit Visit(std::atomic<std::uint32_t>& count) : inside(count) { ++inside; }
    ~Visit() { --inside; }
  };
  const Visit visit(inside_);
  const std::uint64_t turn = turn_;
  const store::KvMachine* rows = rows_;
  if (rows == nullptr || until_ns_ == 0) return std::nullopt;
  WallMs current_until = 0;
  std::optional<Result<ReadResult>> row = rows->ReadBeside(key, &current_until);
  turn_.fetch_add(0);  // a store, so that nothing of the read happens after it
  const std::int64_t until = until_ns_;
  const Instant now = clock.Now();
  const std::int64_t due_base = static_cast<std::int64_t>(current_until) - now.ns / 1'000'000;
  if (current_until != 0 && time_base_ >= due_base) return std::nullopt;
  if (now.ns >= until || turn_ != turn) return std::nullopt;
  SOMETIMES(read_by_the_asking_thread);
  const std::uint64_t number = reads_.fetch_add(1, std::memory_order_relaxed);
  if (row && HotTagDetector::Samples(number)) hot_tag_.Add(number, std::array{HashOfKey(key)});
  return row;
}

void ReadDoors::Make(std::uint32_t shards) {
  if (shards_ != 0) return;
  doors_ = std::make_unique<ReadDoor[]>(kMaxShards);
  shards_ = shards;
}

ReadDoor* ReadDoors::Find(ShardId shard) const {
  if (shards_ == 0 || shard.value >= kMaxShards) return nullptr;
  // A lost update only costs a guess, until that shard's worker asks again.
  if (BirthDepthOf(shard) > deepest_.load(std::memory_order_relaxed))
    deepest_ = BirthDepthOf(shard);
  return &doors_[shard.value];
}

ReadDoor* ReadDoors::Find(std::string_view key) const {
  const std::uint32_t shards = shards_;
  if (shards == 0) return nullptr;
  ShardRange range = RangeOf({ShardOf(key, shards), 0}, shards);
  ReadDoor* door = &doors_[range.shard.value];
  const Depth deepest = deepest_.load(std::memory_order_relaxed);
  if (range.depth >= deepest) return door;
  for (const std::uint64_t hash = HashOfKey(key); range.depth < deepest;) {
    range = range.Upper().Contains(hash) ? range.Upper() : range.Lower();
    if (doors_[range.shard.value].has_rows()) door = &doors_[range.shard.value];
  }
  return door;
}

}  // namespace decree::node

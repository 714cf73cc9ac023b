// The states of a shard. Each is a set of rows; a transition opens a real KvMachine on them, as
// after a restart or a snapshot, and applies one command.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kv/state/shard_stamp.h"
#include "tests/support/mem_core.h"
#include "tests/txn/model/messages.h"

namespace decree::txn::model {

struct Shard {
  std::size_t number = 0;
  Depth depth = 0;
  std::size_t key = 0;  // the index of the one that it has after the split
  store::MemRows rows;
  WallMs now = 0;
  std::vector<Attempt> intents;
  std::vector<Decision> decisions;
  // Of its key.
  std::optional<std::string> value;
  std::uint64_t version = 0;
  bool expires = false;
  bool readable = false;  // a linearizable read would not wait
  std::string violation;
  store::ShardStamp stamp = {};
};

class Shards {
 public:
  static constexpr WallMs kStartMs = 1;

  Shards(const Scope& scope, Messages& messages) : scope_(scope), messages_(messages) {}

  Id Initial(std::size_t number);
  struct Applied {
    Id shard = 0;
    Id answer = 0;  // 0: the call waits for a lock
  };
  // Slots are not part of a state, or no two would be equal. Only that of a Prepare matters.
  const Applied& Apply(Id shard, Id message, Id slot = 1);
  Id Tick(Id shard);
  // The child has the parent's rows until the split, so that each key has a Shard to describe it.
  Id Twin(Id parent);
  Id AfterSplit(Id half);

  const Shard& operator[](Id id) const { return shards_[id]; }

 private:
  Applied Execute(const Shard& shard, const Message& message, Slot slot);
  Id Intern(std::size_t number, Depth depth, store::MemRows rows);

  const Scope& scope_;
  Messages& messages_;
  Interner<Shard> shards_;
  Memo<Applied> applied_;
  Memo<Id> ticked_;
  Memo<Id> twins_;
  Memo<Id> halves_;
};

std::string Describe(const Shard& shard);

}  // namespace decree::txn::model

// The client that takes a read snapshot: it pins every shard, and then confirms every shard. An
// attempt that fails has no effect, so the search does not follow it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "tests/txn/model/history.h"
#include "tests/txn/model/shards.h"

namespace decree::txn::model {

struct SnapshotState {
  std::array<Id, kShards> pinned{};  // 0: not yet
  std::uint32_t confirmed = 0;       // a bit for each shard

  bool IsConfirmed(std::size_t shard) const { return (confirmed >> shard & 1) != 0; }
};

class SnapshotReader {
 public:
  SnapshotReader(const Scope& scope, Messages& messages, const Shards& shards, Histories& histories)
      : scope_(scope), messages_(messages), shards_(shards), histories_(histories) {}

  // Whether the shard's next step, a pin or a confirmation, may come now.
  bool MayStep(const SnapshotState& state, std::size_t shard) const;
  // `present` is the shard's state. False: the confirmation fails. A `history` of 0 afterwards
  // means that no serial order explains the snapshot.
  bool Step(SnapshotState& state, Id& history, std::size_t shard, Id present);

 private:
  std::size_t client() const { return scope_.batches.size() + scope_.plain.size(); }

  const Scope& scope_;
  Messages& messages_;
  const Shards& shards_;
  Histories& histories_;
};

}  // namespace decree::txn::model

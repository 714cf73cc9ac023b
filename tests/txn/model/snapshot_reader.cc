#include "tests/txn/model/snapshot_reader.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace decree::txn::model {

bool SnapshotReader::MayStep(const SnapshotState& state, std::size_t shard) const {
  if (!scope_.snapshot || state.IsConfirmed(shard)) return false;
  const bool all_pinned = std::ranges::count(state.pinned, Id{0}) == 0;
  return state.pinned[shard] == 0 || all_pinned || scope_.flaw == Flaw::kSnapshotConfirmsEarly;
}

bool SnapshotReader::Step(SnapshotState& state, Id& history, std::size_t shard, Id present) {
  if (state.pinned == std::array<Id, kShards>{}) {
    DECREE_CHECK(client() < kMaxClients && !scope_.splits);
    std::vector<BatchOp> gets;
    gets.reserve(kShards);
    for (std::size_t key = 0; key < kShards; ++key) gets.push_back({BatchOpKind::kGet, KeyOf(key)});
    history = histories_.Invoke(history, client(), histories_.AddRequest(gets));
  }
  if (state.pinned[shard] == 0) {
    state.pinned[shard] = present;
    return true;
  }
  const store::ShardStamp& pinned = shards_[state.pinned[shard]].stamp;
  store::ShardStamp confirmed = shards_[present].stamp;
  if (scope_.flaw == Flaw::kSnapshotIgnoresVersion) confirmed.version = pinned.version;
  if (scope_.flaw == Flaw::kSnapshotChecksLocksAtPin) confirmed.prepared = pinned.prepared;
  if (!store::ViewHolds(pinned, confirmed)) return false;
  state.confirmed |= 1U << shard;
  if (state.confirmed + 1 != 1U << kShards) return true;
  CommandResult rows;
  for (const Id id : std::exchange(state.pinned, {})) {
    rows.ops.push_back({.version = shards_[id].version});
    rows.values.push_back(shards_[id].value.value_or(""));
  }
  history = histories_.Return(history, client(), messages_.AddAnswer(rows));
  return true;
}

}  // namespace decree::txn::model

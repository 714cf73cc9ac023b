// Where the voters on a node publish their ReadState, so that any thread can find it by a key.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "kv/base/rcu_cell.h"
#include "server/node/context/hot_tag_detector.h"
#include "server/node/context/read_state.h"

namespace decree::node {

// How a read by the node's own clients was served. The first three are direct reads, which run on
// the calling thread. The last is any other linearizable read, wherever it was answered.
enum class ReadPath : std::uint8_t { kLeader, kFollower, kStale, kWorker };

class alignas(64) LocalShard {
 public:
  using Pin = RcuCell<ReadState>::Pin;

  // ---- the shard's worker ----
  // Of two replicas on this node, the one in the later epoch is read.
  void Publish(const ReadState& state);
  void Withdraw(const store::PendingRows& rows);
  // Withdrawn rows may be destroyed once this is false.
  bool HasReaders(const store::PendingRows& rows) const;

  // ---- any thread ----
  bool empty() const { return state_.empty(); }
  Pin Read() const { return state_.Read(); }  // null: the node has no voter
  // Check it after reading rows: a compaction may drop those that a split has given away.
  bool HasSplitSince(const ReadState& state) const { return depth_ != state.range.depth; }
  // Whether this pinned state is still the shard's, under a lease. States that all pass with one
  // `now`, read from the clock after they were pinned, belong to one instant.
  bool IsCurrent(const ReadState& state, Instant now) const {
    return state_.current() == &state && state.IsLatest() && state.MayAnswer({}, now);
  }

  // A scan counts with its prefix.
  void CountDirect(const ReadState& state, Consistency consistency, std::string_view key) const;
  std::uint64_t Count(ReadPath path) const {
    return reads_[static_cast<std::size_t>(path)].fetch_add(1, std::memory_order_relaxed);
  }
  std::uint64_t reads(ReadPath path) const { return reads_[static_cast<std::size_t>(path)]; }
  std::uint64_t direct_reads() const {
    return reads(ReadPath::kLeader) + reads(ReadPath::kFollower) + reads(ReadPath::kStale);
  }
  // Of all requests to the shard. It is kept here because direct reads reach no worker.
  HotTagDetector& hot_tag() const { return hot_tag_; }

 private:
  RcuCell<ReadState> state_;
  std::atomic<Depth> depth_{0};
  mutable std::array<std::atomic<std::uint64_t>, 4> reads_{};
  mutable HotTagDetector hot_tag_;
};

// Thread-safe.
class LocalShards {
 public:
  // Call it on one thread, as soon as the number of roots is known. Splits need no further call,
  // because there is an entry for every possible id.
  void Make(std::uint32_t roots);
  std::uint32_t roots() const { return roots_; }  // 0 before that

  LocalShard* Find(ShardId shard);  // null before Make, and for the placement group
  // A guess at the owner, so the reader checks the range. Null before Make.
  const LocalShard* Locate(std::uint64_t hash) const;
  // Of the shard that was located by `hash`. One that has never split does not know its own range.
  ShardRange RangeOf(const ReadState& state, std::uint64_t hash) const {
    return state.range.depth == 0 ? RootOf(hash) : state.range;
  }
  std::span<const LocalShard> all() const;

 private:
  ShardRange RootOf(std::uint64_t hash) const;

  std::vector<LocalShard> shards_;
  std::atomic<std::uint32_t> roots_{0};
  std::atomic<Depth> deepest_{0};  // at which a shard that was asked for is born
};

}  // namespace decree::node

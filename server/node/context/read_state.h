// Decides whether a replica may answer a linearizable read at once, on its worker or on any other
// thread. The replica's ReadPublisher fills it in before any message or response leaves.
//
// While the lease lasts, every slot that any replica has applied is either in the rows or in
// `unapplied`. So a read needs the lease at some moment after it began, its keys must be neither
// in those slots nor locked, and replicated time must be recent enough for their expiry.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "kv/base/shard_range.h"
#include "kv/engine/empty_ranges.h"
#include "kv/engine/pending_rows.h"
#include "server/node/context/write_set.h"

namespace decree::node {

// What a read's answer depends on. The empty one asks only for the lease.
struct ReadFootprint {
  std::optional<std::string_view> key;
  const txn::ScanRange* range = nullptr;
  const txn::AccessSet* access = nullptr;
  bool last_version = false;  // of the shard, which any slot changes
  WallMs expires_at_ms = 0;   // of a row that was read; 0: never
  bool any_expiry = false;    // the rows are not known yet
};

// Whether a read at `now` may judge this expiry by the replicated time `time_ms`. A key is never
// hidden by this node's clock, because another's may be behind, and the key would return. The clock
// only says when the leader has to record a later time first.
bool IsTimeRecent(WallMs time_ms, WallMs expires_at_ms, std::optional<std::int64_t> clock_base,
                  Instant now);

struct ReadState {
  bool MayAnswer(const ReadFootprint& read, Instant now) const;
  // Unless this is true, the keys of a footprint do not matter.
  bool HasWritesInProgress() const { return !unapplied.empty() || !locked.empty(); }
  // Whether the rows are still the ones that this state describes.
  bool IsLatest() const { return rows->version() == rows_version; }

  // As of the applied slot. A stale read needs only these.
  const store::PendingRows* rows = nullptr;
  const store::SharedEmptyRanges* empty_ranges = nullptr;
  std::uint64_t rows_version = 0;
  Epoch epoch;
  ShardRange range;
  bool has_foreign_rows = false;
  ShardTime time;
  WallMs first_expiry = 0;  // a lower bound; kNoExpiry if no key has a TTL

  bool leads = false;
  NodeId read_index_source;                // that a follower can ask instead of a lease; 0: none
  Instant lease_until;                     // of the leader's lease, or of a follower's read lease
  std::optional<std::int64_t> clock_base;  // the ClockBase of replicated time, if it is known
  // These three are valid only under the lease.
  std::vector<std::shared_ptr<const WriteSet>> unapplied;  // one per slot, in order
  std::vector<std::shared_ptr<const WriteSet>> locked;     // one per transaction
  bool lock_delays_expiry = false;                         // a locked key is overdue
};

}  // namespace decree::node

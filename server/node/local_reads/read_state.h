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
#include "kv/engine/row_buffer.h"
#include "server/node/local_reads/write_set.h"

namespace decree::node {

struct ReadState {
  bool HoldsLease(Instant now) const { return now < lease_until; }
  bool MayRead(std::string_view key) const;
  bool MayRead(const txn::ScanRange& keys) const;
  bool MayRead(const txn::AccessSet& access) const;
  // Whether `time` tells correctly if a row has expired. True for 0, which is no expiry.
  bool MayJudgeExpiry(WallMs expires_at_ms, Instant now) const;
  bool MayJudgeAllExpiries(Instant now) const;
  // Whether the rows are still the ones that this state describes.
  bool IsLatest() const { return rows->version() == rows_version; }

  // As of the applied slot. A stale read needs only these.
  const store::RowBuffer* rows = nullptr;
  const store::SharedEmptyRanges* empty_ranges = nullptr;
  std::uint64_t rows_version = 0;
  Epoch epoch;
  ShardRange range;
  bool has_foreign_rows = false;
  ShardTime time;
  WallMs first_expiry = 0;  // a lower bound; kNoExpiry if no key has a TTL

  bool leads = false;
  Instant lease_until;                     // of the leader's lease, or of a follower's read lease
  std::optional<std::int64_t> clock_base;  // the ClockBase of replicated time, if it is known
  // These three are valid only under the lease.
  std::vector<std::shared_ptr<const WriteSet>> unapplied;  // one per slot, in order
  std::vector<std::shared_ptr<const WriteSet>> locked;     // one per transaction
  bool lock_delays_expiry = false;                         // a locked key is overdue
};

}  // namespace decree::node

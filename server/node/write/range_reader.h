// Reads the ranges that a leader's writes check, before they are proposed (T16). A write whose
// ranges need the disk waits here, so that it delays no other. Checks of one range share a read.
#pragma once

#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <vector>

#include "kv/state/state_machine.h"
#include "server/node/context/replica_context.h"
#include "server/node/context/tombstone_tracker.h"
#include "server/node/write/pending_write.h"

namespace decree::node {

struct CheckedRange {
  txn::RangeCheck check;
  std::shared_ptr<const store::RangeRows> rows;
};

class RangeReader {
 public:
  // `on_read` gets each held write back, once TryRead is certain to succeed for it.
  RangeReader(const ReplicaContext& context, store::KvMachine& machine,
              TombstoneTracker& tombstones, std::function<void(PendingWrite&&)> on_read);
  RangeReader(const RangeReader&) = delete;
  RangeReader& operator=(const RangeReader&) = delete;

  // The ranges of the write as of the applied slot. Returns nothing if one needs the disk.
  std::optional<std::vector<CheckedRange>> TryRead(const PendingWrite& write);
  // Neither answers the write nor hands it back inside this call.
  void Hold(PendingWrite&& write);
  void Refuse(const RpcResponse& answer);
  bool HasWaiting() const { return !held_.empty(); }

 private:
  using Range = std::shared_ptr<store::TrackedRange>;
  struct Held {
    PendingWrite write;  // has no ranges until their reads have started
    Instant refuse_at;
  };
  struct Kept {
    Range range;
    Instant until;
  };

  ShardRange OwnRange() const;
  Range FindTracked(const txn::RangeCheck& check);
  std::shared_ptr<const store::RangeRows> TryRead(const txn::RangeCheck& check);
  void StartReads(PendingWrite& write);
  void ReadPage(const Range& range, store::RangeRows rows, Instant began);
  void OnPage(const Range& range, Result<store::RangeRows> rows, Instant began);
  bool IsKept(const Range& range) const;
  void Keep(const Range& range);
  void DropKept();
  void AdvanceAt(Instant when);
  void Advance();

  const ReplicaContext& context_;
  store::KvMachine& machine_;
  TombstoneTracker& tombstones_;
  const std::function<void(PendingWrite&&)> on_read_;

  std::list<Held> held_;  // oldest first
  std::list<Kept> kept_;  // for retries; least recently used first
  std::size_t reads_ = 0;
  Instant advance_at_ = kNever;
  Timer timer_;
};

}  // namespace decree::node

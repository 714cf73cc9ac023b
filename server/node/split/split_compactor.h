// Removes a replica's foreign rows after a split, by a compaction that involves no other replica.
// docs/internals/splits.md has the rules.
#pragma once

#include <memory>

#include "consensus/replica.h"
#include "kv/engine/engine.h"
#include "kv/state/state_machine.h"
#include "server/node/context/replica_context.h"

namespace decree::node {

class SplitCompactor {
 public:
  SplitCompactor(const ReplicaContext& context, HostLoop& loop, const consensus::Replica& replica,
                 store::Engine& engine, store::KvMachine& kv)
      : context_(context), loop_(loop), replica_(replica), engine_(engine), kv_(kv) {}

  // Call after the replica has opened and whenever it has applied slots.
  void Advance();
  // A compaction filter also changes existing views. While the result is held, no row is dropped
  // that belongs to the shard now. It may be released on any thread.
  std::shared_ptr<const void> PinRows() const { return pin_; }
  // Foreign rows are left, and their removal was never put off. The host ticks when this ends.
  bool is_progressing() const { return kv_.HasForeignRows() && retry_pause_ == Duration::zero(); }

 private:
  void NarrowFilter(const ShardRange& range, const std::weak_ptr<const void>& earlier_views);
  void SetFilter(const ShardRange& range);
  void CompactAfterMoves(Instant due, Instant moved);
  void Compact();
  void OnCompacted(Depth depth, const Status& status);
  void RetryOrFail(const Error& error, Task retry);

  const ReplicaContext& context_;
  HostLoop& loop_;
  const consensus::Replica& replica_;
  store::Engine& engine_;
  store::KvMachine& kv_;

  std::shared_ptr<const void> pin_ = std::make_shared<char>();
  Depth filter_depth_ = 0;
  bool narrowing_ = false;
  bool compacting_ = false;
  Duration retry_pause_{};
};

}  // namespace decree::node

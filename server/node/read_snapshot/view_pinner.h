// A replica's part in taking a read snapshot (docs/internals/read-snapshots.md). Each step calls
// `then` in the turn in which the replica is ready for it, or else refuses through the reply.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "kv/state/shard_stamp.h"
#include "server/node/context/pinned_view.h"
#include "server/node/read/read_queue.h"
#include "server/node/split/split_compactor.h"
#include "server/node/write/write_pipeline.h"

namespace decree::node {

class ViewPinner {
 public:
  using Then = std::function<void(RpcReply&&)>;

  ViewPinner(ReplicaHost& host, const store::KvMachine& kv, WritePipeline& writes, ReadQueue& reads,
             const SplitCompactor& compactor)
      : host_(host),
        context_(host.context()),
        replica_(host.replica()),
        rows_(host.rows()),
        kv_(kv),
        writes_(writes),
        reads_(reads),
        compactor_(compactor) {}
  ViewPinner(const ViewPinner&) = delete;
  ViewPinner& operator=(const ViewPinner&) = delete;

  const ReplicaContext& context() const { return context_; }
  std::shared_ptr<const PinnedView> Pin() const;
  std::shared_ptr<store::RowCut> TakeCut() const;  // of what a backup restores
  bool IsFenced() const;                           // by a backup, against transactions
  store::ShardStamp Stamp() const { return store::StampOf(kv_); }
  ViewCount views() const { return views_; }

  // A linearizable read of the prefix. Nothing else is needed for a snapshot of one shard.
  void WhenReadable(std::string prefix, Then then, RpcReply&& reply);
  // These four are for the leader.
  void WhenTimeIsCurrent(Then then, RpcReply&& reply);
  void Drain(Then then, RpcReply&& reply);   // refuses new prepares, and waits for the others
  void Freeze(Then then, RpcReply&& reply);  // after Drain: proposes nothing more
  void Confirm(Then then, RpcReply&& reply) {
    reads_.AfterBarrier(std::move(then), std::move(reply));
  }
  void WhenApplied(Slot slot, Then then, RpcReply&& reply);  // for a follower without damage
  void Resume();                                             // ends Drain and Freeze

  void RunIfReady();                       // at the end of each pass of the host
  void Refuse(const RpcResponse& answer);  // the step that waits
  bool HasWaiting() const { return ready_ != nullptr; }

 private:
  void Await(std::function<bool()> ready, Then then, RpcReply&& reply);

  ReplicaHost& host_;
  const ReplicaContext& context_;
  const consensus::Replica& replica_;
  store::PendingRows& rows_;
  const store::KvMachine& kv_;
  WritePipeline& writes_;
  ReadQueue& reads_;
  const SplitCompactor& compactor_;

  const std::shared_ptr<std::atomic<std::size_t>> views_ =
      std::make_shared<std::atomic<std::size_t>>(0);
  // Attempts follow one another, so a later step replaces the one that waits.
  std::function<bool()> ready_;
  Then then_;
  RpcReply reply_;
};

}  // namespace decree::node

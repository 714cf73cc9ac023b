// Writes on their way through a shard: waiting for a batch, then waiting for their slot. Batches
// form from what is already waiting, never on a timer.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <optional>
#include <vector>

#include "kv/api/command.h"
#include "kv/api/rpc.h"
#include "kv/base/codec.h"
#include "kv/state/state_machine.h"
#include "server/node/common/slow_log.h"
#include "server/node/write/pending_write.h"

namespace decree::node {

class WriteQueue {
 public:
  static constexpr std::size_t kMaxBatchBytes = std::size_t{1} << 20;
  static constexpr std::size_t kMaxBatchCommands = 1024;

  void Push(PendingWrite&& write);
  std::size_t waiting_bytes() const { return waiting_bytes_; }
  bool HasWaiting() const { return !waiting_.empty(); }
  std::size_t waiting() const { return waiting_.size(); }
  const EncodedCommand& At(std::size_t index) const { return waiting_[index].command; }
  const PendingWrite& WriteAt(std::size_t index) const { return waiting_[index]; }
  bool PreparesAWrite() const;  // any command that waits or is proposed
  PendingWrite Take(std::size_t index);
  std::size_t NextBatchBytes() const { return std::min(waiting_bytes_, kMaxBatchBytes); }  // about

  struct BatchSize {
    std::size_t commands = 0;
    std::size_t bytes = 0;  // encoded
  };
  // The writes at the front that make up the next batch.
  BatchSize NextBatch(std::size_t max_commands = kMaxBatchCommands) const;
  // The first `commands` were proposed at `slot` with this payload.
  void Opened(std::size_t commands, Slot slot, Blob payload, Instant now);

  // How far the batch at the slot is: arrived and proposed. None: it is not ours.
  std::optional<WriteSteps> StepsOf(Slot slot) const;

  // The slot was chosen and applied. Answers the writes of that slot if it holds our batch; another
  // value there means that a later leader won: their outcome is unknown to this node.
  // Returns the writes that met a lock, unanswered.
  std::vector<PendingWrite> Settle(Slot slot, const Blob& payload,
                                   const store::AppliedSlot& applied, const RpcResponse& frame);
  // Leadership is gone: open batches may or may not be chosen, waiting ones certainly are not. How
  // many there were, and how far the first of them.
  WriteSteps FailOpen(const RpcResponse& answer);
  WriteSteps FailWaiting(const RpcResponse& answer);

 private:
  struct Open {
    Slot slot;
    Blob payload;
    std::vector<WriteReply> replies;
    Instant proposed;
    bool prepares_a_write = false;
  };
  std::deque<PendingWrite> waiting_;
  std::size_t waiting_bytes_ = 0;
  std::deque<Open> open_;
};

}  // namespace decree::node

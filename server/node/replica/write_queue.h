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
#include "server/node/slow_log.h"

namespace decree::node {

class WriteQueue {
 public:
  // Bytes of waiting commands above which new ones are refused with kBusy.
  static constexpr std::size_t kMaxWaitingBytes = std::size_t{32} << 20;
  static constexpr std::size_t kMaxBatchBytes = std::size_t{1} << 20;
  static constexpr std::size_t kMaxBatchCommands = 1024;

  // False: the queue is full; nothing was taken.
  bool Push(Command&& command, RpcReply&& reply, Instant now);
  bool HasWaiting() const { return !waiting_.empty(); }
  std::size_t waiting() const { return waiting_.size(); }
  const Command& At(std::size_t index) const { return waiting_[index].command; }
  std::size_t NextBatchBytes() const { return std::min(waiting_bytes_, kMaxBatchBytes); }  // about

  // Moves the next batch out of the waiting line into `commands`; Propose'd with Open, or given
  // back.
  std::vector<Command> TakeBatch(std::size_t max_commands = kMaxBatchCommands);
  // The batch taken last was proposed at `slot` with this payload.
  void Opened(Slot slot, Blob payload, Instant now);
  // It was refused: its commands wait again, first in line.
  void PutBack(std::vector<Command>&& commands);

  // How far the batch at the slot is: arrived and proposed. None: it is not ours.
  std::optional<WriteSteps> StepsOf(Slot slot) const;

  // The slot was chosen and applied. Answers the writes of that slot if it holds our batch; another
  // value there means that a later leader won: their outcome is unknown to this node.
  void Settle(Slot slot, const Blob& payload, const store::AppliedSlot& applied,
              const RpcResponse& frame);
  // Leadership is gone: open batches may or may not be chosen, waiting ones certainly are not. How
  // many there were, and how far the first of them.
  WriteSteps FailOpen(const RpcResponse& answer);
  WriteSteps FailWaiting(const RpcResponse& answer);

 private:
  struct Waiting {
    Command command;
    RpcReply reply;
    std::size_t bytes;
    Instant arrived;
  };
  struct Open {
    Slot slot;
    Blob payload;
    std::vector<RpcReply> replies;
    Instant arrived;  // the first of them
    Instant proposed;
  };
  std::deque<Waiting> waiting_;
  std::size_t waiting_bytes_ = 0;
  // The batch between TakeBatch and Opened or PutBack.
  std::vector<RpcReply> taken_;
  Instant taken_arrived_;
  std::deque<Open> open_;
};

}  // namespace decree::node

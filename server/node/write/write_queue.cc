#include "server/node/write/write_queue.h"

#include <algorithm>

#include "kv/api/limits.h"
#include "kv/api/transaction.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

// A sender may pad its numbers, so the encoding can exceed the bound of its fields.
std::size_t QueuedBytes(const PendingWrite& write) {
  return std::max(SizeBound(*write.command), write.command.bytes().size()) + write.touched_bytes;
}

}  // namespace

void WriteQueue::Push(PendingWrite&& write) {
  waiting_bytes_ += QueuedBytes(write);
  waiting_.push_back(std::move(write));
}

bool WriteQueue::PreparesAWrite() const {
  const auto prepares = [](const PendingWrite& write) {
    return txn::PreparesAWrite(*write.command);
  };
  return std::ranges::any_of(open_, &Open::prepares_a_write) ||
         std::ranges::any_of(waiting_, prepares);
}

PendingWrite WriteQueue::Take(std::size_t index) {
  PendingWrite write = std::move(waiting_.at(index));
  waiting_.erase(waiting_.begin() + static_cast<std::ptrdiff_t>(index));
  waiting_bytes_ -= QueuedBytes(write);
  return write;
}

WriteQueue::BatchSize WriteQueue::NextBatch(std::size_t max_commands) const {
  BatchSize batch;
  std::size_t queued = 0;
  for (; batch.commands < std::min(waiting_.size(), max_commands); ++batch.commands) {
    queued += QueuedBytes(waiting_[batch.commands]);
    if (batch.commands > 0 && queued > kMaxBatchBytes) break;
    batch.bytes += At(batch.commands).bytes().size();
  }
  return batch;
}

void WriteQueue::Opened(std::size_t commands, Slot slot, Blob payload, Instant now) {
  DECREE_CHECK(commands <= waiting_.size());
  open_.push_back({slot, std::move(payload), {}, now});
  open_.back().replies.reserve(commands);
  for (; commands > 0; --commands) {
    waiting_bytes_ -= QueuedBytes(waiting_.front());
    open_.back().prepares_a_write |= txn::PreparesAWrite(*waiting_.front().command);
    open_.back().replies.push_back(std::move(waiting_.front().reply));
    waiting_.pop_front();
  }
}

std::optional<WriteSteps> WriteQueue::StepsOf(Slot slot) const {
  for (const Open& batch : open_) {
    if (batch.slot == slot && batch.replies.empty()) break;  // for an expiry: nobody waits
    if (batch.slot == slot) {
      return WriteSteps{batch.replies.size(), batch.replies.front().arrived, batch.proposed};
    }
    if (batch.slot > slot) break;
  }
  return std::nullopt;
}

std::vector<PendingWrite> WriteQueue::Settle(Slot slot, const Blob& payload,
                                             const store::AppliedSlot& applied,
                                             const RpcResponse& frame) {
  std::vector<PendingWrite> conflicts;
  while (!open_.empty() && open_.front().slot <= slot) {
    Open batch = std::move(open_.front());
    open_.pop_front();
    const bool same = batch.payload == payload || View(batch.payload) == View(payload);
    const bool ours = batch.slot == slot && same;
    DECREE_CHECK(!ours || applied.results.size() == batch.replies.size());
    for (std::size_t i = 0; i < batch.replies.size(); ++i) {
      if (ours && applied.results[i].code == Errc::kLocked) {
        SOMETIMES(lock_conflict_at_apply);
        const DecodedPayload decoded(payload);  // it has the only copy of the command
        conflicts.push_back({*EncodedCommand::Parse(Encode(decoded.batch()->commands.at(i))),
                             std::move(batch.replies[i])});
        continue;
      }
      RpcResponse response = frame;
      if (ours) {
        response.body = Encode(applied.results[i]);
      } else {
        response.code = Errc::kOutcomeUnknown;
      }
      batch.replies[i].Send(std::move(response));
    }
  }
  return conflicts;
}

WriteSteps WriteQueue::FailOpen(const RpcResponse& answer) {
  if (!open_.empty()) SOMETIMES(write_outcome_lost_with_leadership);
  WriteSteps steps;
  std::deque<Open> open = std::move(open_);
  open_.clear();
  for (Open& batch : open) {
    if (batch.replies.empty()) continue;
    if (steps.writes == 0) steps = {0, batch.replies.front().arrived, batch.proposed};
    steps.writes += batch.replies.size();
    for (const WriteReply& reply : batch.replies) reply.Send(answer);
  }
  return steps;
}

WriteSteps WriteQueue::FailWaiting(const RpcResponse& answer) {
  if (!waiting_.empty()) SOMETIMES(write_sent_elsewhere);
  WriteSteps steps;
  if (!waiting_.empty()) steps = {waiting_.size(), waiting_.front().reply.arrived};
  std::deque<PendingWrite> waiting = std::move(waiting_);
  waiting_.clear();
  waiting_bytes_ = 0;
  for (const PendingWrite& write : waiting) write.reply.Send(answer);
  return steps;
}

}  // namespace decree::node

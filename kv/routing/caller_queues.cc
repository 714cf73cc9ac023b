// Writes to a crowded node wait here, as a rule before they have a sequence: giving one up costs
// nothing, its outcome is certain, and no shard keeps the results of later ones for its sake. Time
// in a queue is no silence of the node, each of whose answers makes room.
#include <utility>

#include "kv/routing/caller_impl.h"

namespace decree {

bool Caller::Impl::Enqueue(CallerOp& op, NodeId node) {
  if (!node || !op.IsWrite() || op.opens_session || !courier.IsCrowded(node)) return false;
  op.phase = CallerPhase::kQueued;
  op.queued_at = node;
  std::set<std::uint64_t>& waiting = op.session ? queues[node].begun : queues[node].waiting;
  waiting.insert(waiting.end(), op.id);
  // Who found it silent before sees soon whether it still is.
  SetAlarm(op, executor.Now() + options.attempt_timeout / (node == op.silent ? 10 : 1));
  return true;
}

void Caller::Impl::Dequeue(const CallerOp& op) {
  if (op.phase != CallerPhase::kQueued) return;
  CallerQueue& queue = queues[op.queued_at];
  (op.session ? queue.begun : queue.waiting).erase(op.id);
}

// In their order, until the first has waited for half of its time: then the newest. Else all would
// be sent at their last moment, and answered too late.
CallerOp* Caller::Impl::NextOf(const CallerQueue& queue) {
  const std::set<std::uint64_t>& waiting = queue.begun.empty() ? queue.waiting : queue.begun;
  if (waiting.empty()) return nullptr;
  CallerOp& first = ops.at(*waiting.begin());
  const bool late = first.deadline - executor.Now() < first.operation.timeout / 2;
  return late ? &ops.at(*waiting.rbegin()) : &first;
}

void Caller::Impl::PumpQueue(NodeId node, Errc answer) {
  const auto at = queues.find(node);
  if (at == queues.end()) return;
  CallerQueue& queue = at->second;
  if (answer != Errc::kOutcomeUnknown) queue.heard_at = executor.Now();
  while (!closed && !courier.IsCrowded(node)) {
    CallerOp* op = NextOf(queue);
    if (op == nullptr) return;
    Dequeue(*op);
    op->NearsItsEnd(executor.Now()) ? FailLate(*op) : Advance(*op);
  }
}

// A node that hangs stays crowded; by now another one may lead.
void Caller::Impl::OnLongQueue(CallerOp& op) {
  const Instant silent_at = queues[op.queued_at].heard_at + options.attempt_timeout;
  if (executor.Now() < silent_at) return SetAlarm(op, silent_at);
  Dequeue(op);
  ForgetLeader(op, op.queued_at);
  fetcher->FetchInBackground();
  op.quick = 0;
  op.silent = op.target = std::exchange(op.queued_at, NodeId{});  // the next one is asked
  Advance(op);
}

}  // namespace decree

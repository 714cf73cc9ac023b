// Operations wait here while their node's window is full; writes as a rule before they have a
// sequence: giving one up costs nothing, its outcome is certain, and no shard keeps the results of
// later ones for its sake. Time in a queue is no silence of the node, each of whose answers makes
// room.
#include <utility>

#include "kv/routing/caller_impl.h"

namespace decree {

// A watch is answered when something happens, so it says nothing about the node's load.
CallerQueue* Caller::Impl::QueueOf(const CallerOp& op, NodeId node) {
  if (options.max_window == 0 || !node || op.IsWatch() || op.opens_session) return nullptr;
  return &queues.try_emplace({node, op.request_class()}, options.max_window).first->second;
}

CallerTicket Caller::Impl::TakeTicket(const CallerOp& op, const RpcRequest& request) {
  CallerQueue* const queue = QueueOf(op, op.target);
  if (queue == nullptr) return {};
  const std::size_t places = SendWindow::PlacesOf(request.body.size());
  queue->window.Sent(places);
  return {queue, executor.Now(), op.deadline, places};
}

bool Caller::Impl::Enqueue(CallerOp& op, NodeId node) {
  CallerQueue* const queue = QueueOf(op, node);
  if (queue == nullptr || !queue->window.full()) return false;
  op.phase = CallerPhase::kQueued;
  op.queued_at = node;
  std::set<std::uint64_t>& waiting = op.session ? queue->begun : queue->waiting;
  waiting.insert(waiting.end(), op.id);
  // Who found it silent before sees soon whether it still is.
  SetAlarm(op, executor.Now() + options.attempt_timeout / (node == op.silent ? 10 : 1));
  return true;
}

void Caller::Impl::Dequeue(const CallerOp& op) {
  if (op.phase != CallerPhase::kQueued) return;
  CallerQueue& queue = *QueueOf(op, op.queued_at);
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

void Caller::Impl::ReturnTicket(const CallerTicket& ticket, SendWindow::Outcome outcome) {
  if (ticket.queue == nullptr) return;
  CallerQueue& queue = *ticket.queue;
  const Instant now = executor.Now();
  queue.window.Ended(now, ticket.sent, ticket.deadline, outcome, ticket.places);
  if (outcome != SendWindow::Outcome::kSilence) queue.heard_at = now;
  while (!closed && !queue.window.full()) {
    CallerOp* op = NextOf(queue);
    if (op == nullptr) return;
    Dequeue(*op);
    op->NearsItsEnd(now) ? FailLate(*op) : Advance(*op);
  }
}

// A node that hangs stays crowded; by now another one may lead.
void Caller::Impl::OnLongQueue(CallerOp& op) {
  const Instant silent_at = QueueOf(op, op.queued_at)->heard_at + options.attempt_timeout;
  if (executor.Now() < silent_at) return SetAlarm(op, silent_at);
  Dequeue(op);
  ForgetLeader(op, op.queued_at);
  fetcher->FetchInBackground();
  op.quick = 0;
  op.silent = op.target = std::exchange(op.queued_at, NodeId{});  // the next one is asked
  Advance(op);
}

}  // namespace decree

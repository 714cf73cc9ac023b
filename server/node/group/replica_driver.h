// Drives the replicas of one worker, like etcd's Ready loop. An event only marks its replica. At
// the end of the turn, one pass drives each marked replica, and then hands all their records to
// each log in one call and all their messages to the network in another.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "consensus/output.h"
#include "kv/base/executor.h"
#include "kv/base/scope.h"
#include "kv/engine/disk.h"
#include "kv/fs/pending_operations.h"

namespace decree::node {

class ReplicaHost;

struct LoggedRecord {
  consensus::PersistId id = 0;
  std::vector<consensus::Outgoing> after;  // the messages that wait for it to be durable
};

// The worker, as its hosts see it.
class HostOwner {
 public:
  virtual void Send(std::vector<consensus::Envelope> envelopes) = 0;
  // Leadership, epoch or (placement) applied state changed.
  virtual void HostChanged(ReplicaHost& host) = 0;
  // The host has closed, and must be opened again over the rows of a transfer.
  virtual void ReplaceRows(ReplicaHost& host, std::unique_ptr<store::Staging> rows) = 0;
  // A file of the host's rows is unreadable. The host goes on.
  virtual void HostDamaged(ReplicaHost& host, const Error& error) = 0;
  // The host has stopped on a storage error.
  virtual void HostFailed(ReplicaHost& host, const Error& error) = 0;

 protected:
  ~HostOwner() = default;
};

class ReplicaDriver {
 public:
  ReplicaDriver(Executor& executor, HostOwner& owner) : executor_(executor), owner_(owner) {}

  HostOwner& owner() const { return owner_; }

  // The next pass calls ReplicaHost::Drive. A host that marks itself during a pass is driven again
  // once the messages of that pass have left.
  void Mark(std::weak_ptr<ReplicaHost> host);
  // These two only within a pass.
  void Send(consensus::Envelope&& envelope) { outbox_.push_back(std::move(envelope)); }
  void Append(ReplicaHost& host, consensus::Persist&& record,
              std::vector<consensus::Outgoing>&& after);

  void NoteChanged(ReplicaHost& host);
  // The replicas that were driven or noted since the last call, in no particular order.
  std::vector<ReplicaKey> TakeChanged();

 private:
  struct Waiter {
    std::weak_ptr<ReplicaHost> host;
    LoggedRecord record;
  };
  struct LogBatch {
    store::Log* log;
    store::PendingOperations::Ticket pending;
    std::vector<store::LogEntry> entries;
    std::vector<Waiter> waiters;  // one per entry
  };

  void SchedulePass();
  void Pass();
  void Write(LogBatch& batch);

  Executor& executor_;
  HostOwner& owner_;
  std::vector<std::weak_ptr<ReplicaHost>> marked_;
  std::vector<std::weak_ptr<ReplicaHost>> driving_;  // empty outside a pass
  std::vector<consensus::Envelope> outbox_;
  std::vector<LogBatch> log_batches_;
  std::vector<ReplicaKey> changed_;
  std::uint64_t report_ = 1;  // the number of the next TakeChanged
  Scope scope_;
};

}  // namespace decree::node

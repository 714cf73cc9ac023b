// Collects the log records of all replicas of a worker during one turn. Each log gets them in one
// call, and reports them in one task.
#pragma once

#include <memory>
#include <vector>

#include "consensus/output.h"
#include "kv/base/executor.h"
#include "kv/wal/log.h"

namespace decree::node {

class LogBatcher {
 public:
  class Listener {
   public:
    // The record of a replica that closes before the end of the turn is not written: its disk may
    // be gone, or the log may have been told to forget the replica.
    virtual bool closed() const = 0;
    // On the worker, unless closed. `after` are the messages that waited for the record.
    virtual void OnPersisted(consensus::PersistId id, std::vector<consensus::Outgoing>& after,
                             const Status& status) = 0;

   protected:
    ~Listener() = default;
  };

  explicit LogBatcher(Executor& executor) : executor_(executor) {}
  LogBatcher(const LogBatcher&) = delete;
  LogBatcher& operator=(const LogBatcher&) = delete;

  void Append(store::Log& log, store::LogEntry entry, std::vector<consensus::Outgoing> after,
              std::weak_ptr<Listener> listener);

 private:
  struct Waiter {
    std::weak_ptr<Listener> listener;
    consensus::PersistId id;
    std::vector<consensus::Outgoing> after;
  };
  struct Batch {
    store::Log* log;
    std::vector<store::LogEntry> entries;
    std::vector<Waiter> waiters;  // one per entry
  };

  static void DropClosed(Batch& batch);
  void Flush();

  Executor& executor_;
  std::vector<Batch> batches_;  // one per log; a flush is posted unless this is empty
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace decree::node

// S3: a pass proposes one batch per shard and applies a backlog in slices. It applies without that
// bound in the placement group, for recovered slots, at a change of leader or membership, before a
// transfer, and when the backlog exceeds 8 MiB. Two more kinds of work are not counted: matching
// new events to waiting watches, and skipping locked keys or deleted index entries during expiry.
#include "server/node/group/replica_driver.h"

#include <algorithm>
#include <utility>

#include "kv/base/check.h"
#include "server/node/group/replica_host.h"

namespace decree::node {

void ReplicaDriver::Mark(std::weak_ptr<ReplicaHost> host) {
  if (marked_.empty() && driving_.empty()) SchedulePass();
  marked_.push_back(std::move(host));
}

void ReplicaDriver::SchedulePass() {
  executor_.PostLast(scope_.Guard([this] { Pass(); }));
}

void ReplicaDriver::Append(ReplicaHost& host, consensus::Persist&& record,
                           std::vector<consensus::Outgoing>&& after) {
  DECREE_CHECK(!driving_.empty());
  store::Log* const log = &host.disk().log();
  auto batch = std::ranges::find(log_batches_, log, &LogBatch::log);
  if (batch == log_batches_.end()) {
    batch = log_batches_.insert(batch, {log, host.context().disk_health().syncs.Begin(), {}, {}});
    batch->entries.reserve(driving_.size());
    batch->waiters.reserve(driving_.size());
  }
  batch->waiters.push_back({host.self(), {record.id, std::move(after)}});
  batch->entries.push_back({host.key(), std::move(record)});
}

// Records reach their log in the task that made them, so none follows the removal of its replica.
void ReplicaDriver::Pass() {
  DECREE_CHECK(driving_.empty() && log_batches_.empty());
  driving_.swap(marked_);
  outbox_.reserve(2 * driving_.size());
  for (const std::weak_ptr<ReplicaHost>& marked : driving_) {
    const std::shared_ptr<ReplicaHost> host = marked.lock();
    if (!host || host->closed()) continue;
    NoteChanged(*host);
    host->Drive();
  }
  if (!outbox_.empty()) owner_.Send(std::exchange(outbox_, {}));
  for (LogBatch& batch : log_batches_) Write(batch);
  log_batches_.clear();
  driving_.clear();
  if (!marked_.empty()) SchedulePass();
}

void ReplicaDriver::Write(LogBatch& batch) {
  auto report = [executor = &executor_, pending = std::move(batch.pending),
                 waiters = std::move(batch.waiters)](Status status) mutable {
    pending.reset();
    executor->Post([waiters = std::move(waiters), status = std::move(status)]() mutable {
      for (Waiter& waiter : waiters) {
        const std::shared_ptr<ReplicaHost> host = waiter.host.lock();
        if (host && !host->closed()) host->OnPersisted(std::move(waiter.record), status);
      }
    });
  };
  batch.log->AppendAll(std::move(batch.entries), std::move(report));
}

void ReplicaDriver::NoteChanged(ReplicaHost& host) {
  if (std::exchange(host.last_report(), report_) != report_) changed_.push_back(host.key());
}

std::vector<ReplicaKey> ReplicaDriver::TakeChanged() {
  ++report_;
  return std::exchange(changed_, {});
}

}  // namespace decree::node

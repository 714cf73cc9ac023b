#include "server/node/replica/log_batcher.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "kv/base/check.h"

namespace decree::node {

void LogBatcher::Append(store::Log& log, store::LogEntry entry,
                        std::vector<consensus::Outgoing> after, std::weak_ptr<Listener> listener) {
  if (batches_.empty()) {
    executor_.PostLast([this, alive = std::weak_ptr(alive_)] {
      if (!alive.expired()) Flush();
    });
  }
  auto batch = std::ranges::find(batches_, &log, &Batch::log);
  if (batch == batches_.end()) {
    constexpr std::size_t kUsualRecords = 16;
    batch = batches_.insert(batch, {&log, {}, {}});
    batch->entries.reserve(kUsualRecords);
    batch->waiters.reserve(kUsualRecords);
  }
  batch->waiters.push_back({std::move(listener), entry.record.id, std::move(after)});
  batch->entries.push_back(std::move(entry));
}

void LogBatcher::DropClosed(Batch& batch) {
  DECREE_CHECK(batch.entries.size() == batch.waiters.size());
  for (auto i = std::ssize(batch.waiters); i-- > 0;) {
    const auto waiter = batch.waiters.begin() + i;
    const auto listener = waiter->listener.lock();
    if (listener && !listener->closed()) continue;
    batch.waiters.erase(waiter);
    batch.entries.erase(batch.entries.begin() + i);
  }
}

void LogBatcher::Flush() {
  for (Batch& batch : batches_) {
    DropClosed(batch);
    if (batch.entries.empty()) continue;
    auto waiters = std::make_shared<std::vector<Waiter>>(std::move(batch.waiters));
    batch.log->AppendAll(std::move(batch.entries), [executor = &executor_, waiters](Status status) {
      executor->Post([waiters, status = std::move(status)] {
        for (Waiter& waiter : *waiters) {
          const auto listener = waiter.listener.lock();
          if (listener && !listener->closed())
            listener->OnPersisted(waiter.id, waiter.after, status);
        }
      });
    });
  }
  batches_.clear();
}

}  // namespace decree::node

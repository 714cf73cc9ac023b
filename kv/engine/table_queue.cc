#include "kv/engine/table_queue.h"

#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::store {

TableQueue::TableQueue(Engine& engine) : engine_(&engine) { PublishTables(); }

void TableQueue::PublishTables() {
  Tables tables;
  for (const Frozen& frozen : frozen_) {
    if (!DECREE_BUG(FROZEN_ROWS_UNREAD)) tables.push_back(frozen.table);
  }
  tables.push_back(active_);
  tables_.Publish(tables);
  tables_.ReleaseUnpinned();
  has_frozen_ = !frozen_.empty();
}

void TableQueue::DropGarbage() {
  DECREE_CHECK(!active_->has_unpublished());
  auto copy = std::make_shared<RowTable>(active_->Changes());
  const std::lock_guard lock(mutex_);
  active_ = std::move(copy);
  PublishTables();
}

void TableQueue::Freeze(Next next) {
  const std::lock_guard lock(mutex_);
  DECREE_CHECK(engine_ != nullptr && !active_->has_unpublished());
  if (active_->live_bytes() > 0) {
    frozen_.push_back({std::exchange(active_, std::make_shared<RowTable>()), {}});
    PublishTables();
  } else if (active_->bytes() > 0) {
    DropGarbage();
  }
  if (frozen_.empty() || DECREE_BUG(FLUSH_OVERTAKES_TABLES)) {
    if (next) next(engine_);
  } else if (next) {
    frozen_.back().waiting.push_back(std::move(next));
  }
  WriteOldest();
}

void TableQueue::Pause() {
  const std::lock_guard lock(mutex_);
  ++pauses_;
}

void TableQueue::Resume() {
  const std::lock_guard lock(mutex_);
  DECREE_CHECK(pauses_ > 0);
  --pauses_;
  if (engine_ != nullptr) WriteOldest();
}

void TableQueue::WriteOldest() {
  if (frozen_.empty() || pauses_ > 0 || std::exchange(writing_, true)) return;
  engine_->WriteInBackground(frozen_.front().table, [self = shared_from_this()](const Status& end) {
    self->OnWritten(end);
  });
}

void TableQueue::OnWritten(const Status& status) {
  const std::lock_guard lock(mutex_);
  if (engine_ == nullptr) return;
  DECREE_CHECK(writing_ && !frozen_.empty());
  writing_ = false;
  failure_.reset();
  if (!status) {
    SOMETIMES(buffered_rows_refused);
    return FailWaiting(status.error());
  }
  const std::vector<Next> waiting = std::move(frozen_.front().waiting);
  frozen_.erase(frozen_.begin());
  PublishTables();
  for (const Next& next : waiting) next(engine_);
  WriteOldest();
}

void TableQueue::FailWaiting(const Error& error) {
  std::vector<Next> waiting;
  for (Frozen& frozen : frozen_) {
    for (Next& next : std::exchange(frozen.waiting, {})) waiting.push_back(std::move(next));
  }
  if (waiting.empty()) failure_ = error;
  for (const Next& next : waiting) next(error);
}

Status TableQueue::TakeFailure() {
  if (!has_frozen_) return {};
  const std::lock_guard lock(mutex_);
  if (!failure_) WriteOldest();
  return failure_ ? Status(*std::exchange(failure_, std::nullopt)) : Status();
}

void TableQueue::Close() {
  const std::lock_guard lock(mutex_);
  engine_ = nullptr;
  FailWaiting(Error(Errc::kCancelled, "the database is closed"));
}

RowLayers TableQueue::Layers() const {
  const auto tables = tables_.Read();
  RowLayers layers;
  layers.reserve(tables->size());
  for (const auto& table : *tables) layers.push_back({table});
  return layers;
}

std::optional<StoredRow> TableQueue::Find(std::string_view key) const {
  const auto tables = tables_.Read();
  for (auto at = tables->rbegin(); at != tables->rend(); ++at) {
    if (const auto change = (*at)->Find(key, (*at)->published())) return RowAfter(*change);
  }
  return std::nullopt;
}

std::uint64_t TableQueue::bytes() const {
  const auto tables = tables_.Read();
  std::uint64_t bytes = 0;
  for (const auto& table : *tables) bytes += table->bytes();
  return bytes;
}

}  // namespace decree::store

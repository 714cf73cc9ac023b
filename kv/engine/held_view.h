// The rows of one moment for a read snapshot or a backup, which may last for hours. It starts on
// the tables of recent writes, and moves to the engine's own view once the engine has those rows.
// Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string_view>
#include <utility>

#include "kv/engine/engine.h"

namespace decree::store {

class HeldView final : public RowView, public ViewHolder {
 public:
  explicit HeldView(std::unique_ptr<RowView> view) : view_(std::move(view)) {}

  void Replace(std::unique_ptr<RowView> view) override {
    std::shared_ptr<const RowView> former = std::move(view);  // destroyed without the lock
    const std::lock_guard lock(mutex_);
    view_.swap(former);
  }
  // The engine has refused the tables, so the view stays on them.
  void OnTablesKept(std::uint64_t bytes) { table_bytes_ = bytes; }
  std::uint64_t table_bytes() const { return table_bytes_; }

  StoredRow Get(std::string_view key) const override { return Current()->Get(key); }
  StoredRow TryGet(std::string_view key) const override { return Current()->TryGet(key); }
  std::unique_ptr<RowCursor> NewCursor() const override { return Current()->NewCursor(); }
  std::unique_ptr<RowCursor> NewLongCursor() const override { return Current()->NewLongCursor(); }
  std::unique_ptr<RowCursor> NewPrefixCursor(const PrefixRange& range) const override {
    return Current()->NewPrefixCursor(range);
  }

 private:
  std::shared_ptr<const RowView> Current() const {
    const std::lock_guard lock(mutex_);
    return view_;
  }

  mutable std::mutex mutex_;
  std::shared_ptr<const RowView> view_;
  std::atomic<std::uint64_t> table_bytes_{0};
};

}  // namespace decree::store

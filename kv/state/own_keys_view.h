// Keeps scans short while a shard still holds foreign rows.
#pragma once

#include <memory>
#include <string_view>

#include "kv/engine/engine.h"
#include "kv/state/foreign_rows.h"

namespace decree::store {

// A view whose prefix cursors pass over foreign data rows, and over all those of one tag with a
// single seek. A non-blocking cursor reports a long run of them as tombstones, so that it can be
// remembered as an empty range.
class OwnKeysView final : public RowView {
 public:
  // `view` must outlive this one. A blocking cursor returns foreign rows once it has passed
  // `max_skipped_bytes` of them, so that a scan can end its page there.
  OwnKeysView(const RowView& view, const ShardRange& own, std::size_t max_skipped_bytes)
      : view_(view), own_(own), max_skipped_bytes_(max_skipped_bytes) {}

  StoredRow Get(std::string_view key) const override { return view_.Get(key); }
  std::unique_ptr<RowCursor> NewCursor() const override { return view_.NewCursor(); }
  std::unique_ptr<RowCursor> NewPrefixCursor(const PrefixRange& range) const override;

 private:
  const RowView& view_;
  const ShardRange own_;
  const std::size_t max_skipped_bytes_;
};

}  // namespace decree::store

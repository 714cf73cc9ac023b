// Stored rows with the changes of some RowTables laid over them.
#pragma once

#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/engine/engine.h"
#include "kv/engine/row_table.h"

namespace decree::store {

struct RowLayer {
  std::shared_ptr<const RowTable> table;
  RowTable::Sequence as_of = table->published();
};
using RowLayers = std::vector<RowLayer>;  // later ones hide earlier ones

// A copy of what the change leaves under its key.
StoredRow RowAfter(const RowChange& change);

class LayeredView final : public RowView {
 public:
  // `stored` is null if there are no stored rows.
  LayeredView(RowLayers layers, std::unique_ptr<RowView> stored)
      : layers_(std::move(layers)), owned_(std::move(stored)), stored_(owned_.get()) {}
  // `stored` must outlive the view.
  LayeredView(RowLayers layers, const RowView& stored)
      : layers_(std::move(layers)), stored_(&stored) {}

  StoredRow Get(std::string_view key) const override { return Find(key, &RowView::Get); }
  StoredRow TryGet(std::string_view key) const override { return Find(key, &RowView::TryGet); }
  std::unique_ptr<RowCursor> NewCursor() const override { return NewPrefixCursor({}); }
  std::unique_ptr<RowCursor> NewLongCursor() const override;
  std::unique_ptr<RowCursor> NewPrefixCursor(const PrefixRange& range) const override;

 private:
  StoredRow Find(std::string_view key, StoredRow (RowView::*get)(std::string_view) const) const;
  std::unique_ptr<RowCursor> LayOver(std::unique_ptr<RowCursor> cursor,
                                     const PrefixRange& range) const;

  const RowLayers layers_;
  const std::unique_ptr<RowView> owned_;
  const RowView* const stored_;
};

}  // namespace decree::store

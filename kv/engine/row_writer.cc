#include "kv/engine/row_writer.h"

#include <algorithm>
#include <utility>

#include "kv/engine/pending_rows.h"
#include "kv/engine/table_queue.h"

namespace decree::store {

RowWriter::RowWriter(PendingRows& rows) : rows_(rows) {
  constexpr std::size_t kUsualWrites = 12;
  writes_.reserve(kUsualWrites);
  rows_.MakeRoom();
}

RowWriter::~RowWriter() { rows_.tables_->active().Rollback(); }

StoredRow RowWriter::Get(std::string_view key) const {
  const auto change = rows_.tables_->active().Find(key, RowTable::kUnpublished);
  return change ? RowAfter(*change) : rows_.Get(key);
}

Status RowWriter::Visit(std::string_view prefix, const Visitor& visit, std::string_view from,
                        std::string_view until) const {
  RowLayers layers = rows_.tables_->Layers();
  layers.back().as_of = RowTable::kUnpublished;
  const LayeredView view(std::move(layers), rows_.engine_.UnpinnedView());
  const auto cursor = view.NewPrefixCursor({.prefix = prefix, .until = until});
  for (cursor->Seek(std::max(prefix, from)); cursor->Valid(); cursor->Next()) {
    const std::string_view key = cursor->key();
    const bool in_range = key.starts_with(prefix) && (until.empty() || key < until);
    if (!in_range || !visit(key, cursor->value())) return {};
  }
  // What cannot be read is not absent: another replica may read it, and decide otherwise.
  return cursor->status();
}

void RowWriter::Write(const RowChange& change, std::string_view suffix) {
  writes_.push_back(rows_.tables_->active().Add(change, suffix));
}

Status RowWriter::Commit() {
  Status committed = rows_.Commit(writes_);
  if (!committed) rows_.tables_->active().Rollback();
  writes_.clear();
  return committed;
}

}  // namespace decree::store

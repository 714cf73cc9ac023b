#include "kv/engine/sorted_rows.h"

#include <algorithm>
#include <map>
#include <utility>

#include "kv/base/check.h"

namespace decree::store {
namespace {

class SortedRowsCursor : public RowCursor {
 public:
  SortedRowsCursor(std::shared_ptr<const SortedRows> rows, bool reverse)
      : rows_(std::move(rows)), reverse_(reverse), index_(rows_->size()) {}
  void Seek(std::string_view key) override {
    index_ = rows_->LowerBound(key);
    if (reverse_) StepBack();
  }
  bool Valid() const override { return index_ < rows_->size(); }
  void Next() override {
    if (reverse_) return StepBack();
    ++index_;
  }
  std::string_view key() const override { return (*rows_)[index_].key; }
  std::string_view value() const override { return (*rows_)[index_].value; }
  Status status() const override { return {}; }

 private:
  void StepBack() { index_ = index_ == 0 ? rows_->size() : index_ - 1; }

  const std::shared_ptr<const SortedRows> rows_;
  const bool reverse_;
  std::size_t index_;
};

class SortedRowsView : public RowView {
 public:
  explicit SortedRowsView(std::shared_ptr<const SortedRows> rows) : rows_(std::move(rows)) {}
  StoredRow Get(std::string_view key) const override { return rows_->Get(key); }
  std::unique_ptr<RowCursor> NewCursor() const override { return NewPrefixCursor({}); }
  std::unique_ptr<RowCursor> NewPrefixCursor(const PrefixRange& range) const override {
    return std::make_unique<SortedRowsCursor>(rows_, range.reverse);
  }

 private:
  const std::shared_ptr<const SortedRows> rows_;
};

}  // namespace

SortedRows SortedRows::With(RowBatch&& batch) const {
  std::map<std::string_view, RowWrite*> last_writes;
  for (RowWrite& write : batch) last_writes[write.key] = &write;
  SortedRows next;
  next.rows_.reserve(rows_.size() + batch.size());
  auto old = rows_.begin();
  for (const auto& [key, write] : last_writes) {
    for (; old != rows_.end() && (*old)->key < key; ++old) next.Append(*old);
    if (old != rows_.end() && (*old)->key == key) ++old;
    if (!write->value) continue;
    next.Append(std::make_shared<const Row>(Row{write->key, std::move(*write->value)}));
  }
  for (; old != rows_.end(); ++old) next.Append(*old);
  return next;
}

void SortedRows::Append(std::shared_ptr<const Row> row) {
  constexpr std::uint64_t kSortedRowOverhead = 100;
  DECREE_CHECK(rows_.empty() || rows_.back()->key < row->key);
  bytes_ += kSortedRowOverhead + row->key.size() + row->value.size();
  rows_.push_back(std::move(row));
}

std::size_t SortedRows::LowerBound(std::string_view key) const {
  const auto key_of = [](const auto& row) { return std::string_view(row->key); };
  return static_cast<std::size_t>(std::ranges::lower_bound(rows_, key, {}, key_of) - rows_.begin());
}

std::optional<std::string> SortedRows::Get(std::string_view key) const {
  const std::size_t index = LowerBound(key);
  if (index == rows_.size() || rows_[index]->key != key) return std::nullopt;
  return rows_[index]->value;
}

RowBatch SortedRows::ToBatch() const {
  RowBatch batch;
  batch.reserve(rows_.size());
  for (const auto& row : rows_) batch.push_back({row->key, row->value});
  return batch;
}

std::unique_ptr<RowView> ViewOf(std::shared_ptr<const SortedRows> rows) {
  return std::make_unique<SortedRowsView>(std::move(rows));
}

}  // namespace decree::store

#include "kv/engine/sorted_rows.h"

#include <algorithm>
#include <map>
#include <utility>

#include "kv/base/check.h"

namespace decree::store {
namespace {

class MergingCursor : public RowCursor {
 public:
  MergingCursor(std::shared_ptr<const SortedRows> changes, std::unique_ptr<RowCursor> stored,
                bool reverse)
      : changes_(std::move(changes)),
        stored_(std::move(stored)),
        reverse_(reverse),
        index_(changes_->size()) {}
  void Seek(std::string_view key) override {
    index_ = changes_->LowerBound(key);
    if (reverse_) StepChanges();
    if (stored_) stored_->Seek(key);
    ReadStoredKey();
    SkipHiddenRows();
  }
  // After a failed read, the next change is not necessarily the next row.
  bool Valid() const override { return HasStored() || (HasChange() && status()); }
  void Next() override {
    at_change_ ? StepChanges() : StepStored();
    SkipHiddenRows();
  }
  std::string_view key() const override { return at_change_ ? change().key : stored_key_; }
  std::string_view value() const override {
    return at_change_ ? change().value.value() : stored_->value();
  }
  Status status() const override { return stored_ ? stored_->status() : Status(); }
  bool StoppedAtTombstones() const override { return stored_ && stored_->StoppedAtTombstones(); }

 private:
  bool HasChange() const { return index_ < changes_->size(); }
  bool HasStored() const { return has_stored_; }
  // Once per step, because each of these calls passes through several layers.
  void ReadStoredKey() {
    has_stored_ = stored_ && stored_->Valid();
    if (has_stored_) stored_key_ = stored_->key();
  }
  void StepStored() {
    stored_->Next();
    ReadStoredKey();
  }
  const SortedRows::Row& change() const { return (*changes_)[index_]; }
  void StepChanges() {
    if (reverse_) {
      index_ = index_ == 0 ? changes_->size() : index_ - 1;
    } else {
      ++index_;
    }
  }
  void SkipHiddenRows() {
    for (; HasChange(); StepChanges()) {
      if (HasStored()) {
        const int order = stored_key_.compare(change().key);
        if (reverse_ ? order > 0 : order < 0) break;
        if (order == 0) StepStored();
      }
      at_change_ = true;
      if (change().value) return;
    }
    at_change_ = false;
  }

  const std::shared_ptr<const SortedRows> changes_;
  const std::unique_ptr<RowCursor> stored_;  // may be null
  const bool reverse_;
  std::size_t index_;
  bool at_change_ = false;
  bool has_stored_ = false;
  std::string_view stored_key_;
};

class MergingView : public RowView {
 public:
  MergingView(std::shared_ptr<const SortedRows> changes, std::unique_ptr<RowView> stored)
      : changes_(std::move(changes)), stored_(std::move(stored)) {}
  StoredRow Get(std::string_view key) const override {
    if (const SortedRows::Row* changed = changes_->Find(key)) return changed->value;
    return stored_ ? stored_->Get(key) : StoredRow(std::optional<std::string>());
  }
  std::unique_ptr<RowCursor> NewCursor() const override { return NewPrefixCursor({}); }
  std::unique_ptr<RowCursor> NewLongCursor() const override {
    auto stored = stored_ ? stored_->NewLongCursor() : nullptr;
    return std::make_unique<MergingCursor>(changes_, std::move(stored), false);
  }
  std::unique_ptr<RowCursor> NewPrefixCursor(const PrefixRange& range) const override {
    auto stored = stored_ ? stored_->NewPrefixCursor(range) : nullptr;
    return std::make_unique<MergingCursor>(changes_, std::move(stored), range.reverse);
  }

 private:
  const std::shared_ptr<const SortedRows> changes_;
  const std::unique_ptr<RowView> stored_;  // may be null
};

}  // namespace

SortedRows SortedRows::With(RowBatch&& batch) const {
  std::map<std::string_view, RowWrite*> last_writes;
  for (RowWrite& write : batch) last_writes[write.key] = &write;
  SortedRows next(deletes_);
  next.rows_.reserve(rows_.size() + batch.size());
  auto old = rows_.begin();
  for (const auto& [key, write] : last_writes) {
    for (; old != rows_.end() && (*old)->key < key; ++old) next.Append(*old);
    if (old != rows_.end() && (*old)->key == key) ++old;
    if (!write->value && deletes_ == Deletes::kDrop) continue;
    next.Append(std::make_shared<const Row>(Row{write->key, std::move(write->value)}));
  }
  for (; old != rows_.end(); ++old) next.Append(*old);
  return next;
}

void SortedRows::Append(std::shared_ptr<const Row> row) {
  constexpr std::uint64_t kSortedRowOverhead = 100;
  DECREE_CHECK(rows_.empty() || rows_.back()->key < row->key);
  bytes_ += kSortedRowOverhead + row->key.size() + (row->value ? row->value->size() : 0);
  rows_.push_back(std::move(row));
}

std::size_t SortedRows::LowerBound(std::string_view key) const {
  const auto key_of = [](const auto& row) { return std::string_view(row->key); };
  return static_cast<std::size_t>(std::ranges::lower_bound(rows_, key, {}, key_of) - rows_.begin());
}

const SortedRows::Row* SortedRows::Find(std::string_view key) const {
  const std::size_t index = LowerBound(key);
  return index < rows_.size() && rows_[index]->key == key ? rows_[index].get() : nullptr;
}

RowBatch SortedRows::ToBatch() const {
  RowBatch batch;
  batch.reserve(rows_.size());
  for (const auto& row : rows_) batch.push_back({row->key, row->value});
  return batch;
}

std::unique_ptr<RowView> ViewOf(std::shared_ptr<const SortedRows> changes,
                                std::unique_ptr<RowView> stored) {
  if (stored && changes->size() == 0) return stored;
  return std::make_unique<MergingView>(std::move(changes), std::move(stored));
}

}  // namespace decree::store

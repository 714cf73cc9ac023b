#include "kv/engine/layered_view.h"

#include <optional>
#include <string>

#include "kv/base/bug.h"

namespace decree::store {
namespace {

// The most keys without a row that one step of a non-blocking cursor passes in one table.
constexpr std::size_t kMaxSkippedChanges = 1024;

class LayerCursor final : public RowCursor {
 public:
  // `below` may be null.
  LayerCursor(RowLayer layer, std::unique_ptr<RowCursor> below, const PrefixRange& range)
      : layer_(std::move(layer)),
        below_(std::move(below)),
        reverse_(range.reverse),
        non_blocking_(range.mode == ReadMode::kNonBlocking),
        bound_(BoundOf(range)) {}

  void Seek(std::string_view key) override {
    gave_up_ = false;
    reverse_ ? changes_.SeekBelow(key) : changes_.Seek(key);
    ReadChangedKey();
    if (below_) below_->Seek(key);
    ReadKeyBelow();
    Settle();
  }
  // After a failed read, the next change is not necessarily the next row.
  bool Valid() const override { return !gave_up_ && (key_below_ || (value_ && status())); }
  void Next() override {
    value_ ? StepChanges() : StepBelow();
    Settle();
  }
  std::string_view key() const override { return value_ ? *changed_key_ : *key_below_; }
  std::string_view value() const override { return value_ ? *value_ : below_->value(); }
  std::size_t deferred_bytes() const override { return value_ ? 0 : below_->deferred_bytes(); }
  Status LoadValue() override { return value_ ? Status() : below_->LoadValue(); }
  Status status() const override {
    if (gave_up_) return Errc::kBusy;
    return below_ ? below_->status() : Status();
  }
  bool StoppedAtTombstones() const override {
    return gave_up_ || (below_ && below_->StoppedAtTombstones());
  }

 private:
  static std::string BoundOf(const PrefixRange& range) {
    if (range.reverse) return std::string(range.prefix);
    return range.until.empty() ? PrefixEnd(range.prefix) : std::string(range.until);
  }

  void ReadChangedKey() {
    changed_key_.reset();
    if (!changes_.Valid()) return;
    const std::string_view key = changes_.key();
    if (reverse_ ? key >= bound_ : bound_.empty() || key < bound_) changed_key_ = key;
  }
  void StepChanges() {
    reverse_ ? changes_.Prev() : changes_.Next();
    ReadChangedKey();
  }
  // Once per step, because each of these calls passes through several layers.
  void ReadKeyBelow() {
    key_below_ = below_ && below_->Valid() ? std::optional(below_->key()) : std::nullopt;
  }
  void StepBelow() {
    below_->Next();
    ReadKeyBelow();
  }

  // Stops at the next row of either side. A change hides the row of its key below.
  void Settle() {
    value_.reset();
    for (std::size_t skipped = 0; changed_key_; StepChanges()) {
      const int order = key_below_ ? key_below_->compare(*changed_key_) : (reverse_ ? -1 : 1);
      if (reverse_ ? order > 0 : order < 0) return;
      const std::optional<RowChange> change =
          changes_.change(DECREE_BUG(VIEW_SEES_LATER_ROWS) ? RowTable::kUnpublished : layer_.as_of);
      if (change && order == 0) StepBelow();
      if (change && change->value) {
        value_ = change->value;
        return;
      }
      gave_up_ = non_blocking_ && ++skipped > kMaxSkippedChanges;
      if (gave_up_) return;
    }
  }

  const RowLayer layer_;
  const std::unique_ptr<RowCursor> below_;
  const bool reverse_;
  const bool non_blocking_;
  const std::string bound_;
  RowTable::Iterator changes_{*layer_.table};
  std::optional<std::string_view> changed_key_;
  std::optional<std::string_view> key_below_;
  std::optional<std::string_view> value_;  // set if the cursor is at a change
  bool gave_up_ = false;
};

}  // namespace

StoredRow RowAfter(const RowChange& change) {
  return change.value ? std::optional(std::string(*change.value)) : std::nullopt;
}

StoredRow LayeredView::Find(std::string_view key,
                            StoredRow (RowView::*get)(std::string_view) const) const {
  for (auto layer = layers_.rbegin(); layer != layers_.rend(); ++layer) {
    if (const auto change = layer->table->Find(key, layer->as_of)) return RowAfter(*change);
  }
  return stored_ != nullptr ? (stored_->*get)(key) : RowAfter({});
}

std::unique_ptr<RowCursor> LayeredView::NewLongCursor() const {
  return LayOver(stored_ != nullptr ? stored_->NewLongCursor() : nullptr, {});
}

std::unique_ptr<RowCursor> LayeredView::NewPrefixCursor(const PrefixRange& range) const {
  return LayOver(stored_ != nullptr ? stored_->NewPrefixCursor(range) : nullptr, range);
}

std::unique_ptr<RowCursor> LayeredView::LayOver(std::unique_ptr<RowCursor> cursor,
                                                const PrefixRange& range) const {
  for (const RowLayer& layer : layers_) {
    if (cursor && layer.table->bytes() == 0) continue;
    cursor = std::make_unique<LayerCursor>(layer, std::move(cursor), range);
  }
  DECREE_CHECK(cursor != nullptr);
  return cursor;
}

}  // namespace decree::store

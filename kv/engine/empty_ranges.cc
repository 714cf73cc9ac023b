#include "kv/engine/empty_ranges.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/mark.h"

namespace decree::store {
namespace {

std::size_t RangeBytes(const KeyRange& range) {
  constexpr std::size_t kNodeBytes = 96;
  return kNodeBytes + range.from.size() + range.to.size();
}

}  // namespace

void EmptyRanges::Insert(KeyRange range) {
  if (range.from >= range.to) return;
  if (bytes_ + RangeBytes(range) > kMaxBytes) *this = {};  // those still in use are found again
  bytes_ += RangeBytes(range);
  const bool inserted = ranges_.emplace(std::move(range.from), std::move(range.to)).second;
  DECREE_CHECK(inserted);
}

KeyRange EmptyRanges::Take(Ranges::const_iterator range) {
  auto node = ranges_.extract(range);
  KeyRange taken{std::move(node.key()), std::move(node.mapped())};
  bytes_ -= RangeBytes(taken);
  return taken;
}

void EmptyRanges::Add(KeyRange range) {
  if (range.from >= range.to) return;
  const auto above = ranges_.upper_bound(range.to);
  while (above != ranges_.begin() && std::prev(above)->second >= range.from) {
    KeyRange merged = Take(std::prev(above));
    if (merged.from < range.from) range.from = std::move(merged.from);
    if (merged.to > range.to) range.to = std::move(merged.to);
  }
  Insert(std::move(range));
}

void EmptyRanges::Add(const EmptyRanges& others, const KeyRange& within) {
  auto range = others.ranges_.upper_bound(within.from);
  if (range != others.ranges_.begin()) --range;
  for (; range != others.ranges_.end() && range->first < within.to; ++range) {
    Add({std::max(range->first, within.from), std::min(range->second, within.to)});
  }
}

// A put divides its range and the delete joins it again, so a short queue is known exactly in any
// order of keys. A long one may use only half of the memory for that.
void EmptyRanges::OnWrite(const RowChange& write) {
  const auto successor = [&write] { return std::string(write.key) + '\0'; };
  const auto above = ranges_.upper_bound(write.key);
  const bool has_lower = above != ranges_.begin();
  if (!write.value) {
    const bool touches_upper = above != ranges_.end() && above->first.starts_with(write.key) &&
                               above->first == successor();
    const bool touches_lower = has_lower && std::prev(above)->second == write.key;
    if (touches_lower || touches_upper) Add({std::string(write.key), successor()});
    return;
  }
  if (!has_lower || std::prev(above)->second <= write.key) return;
  if (DECREE_BUG(PUT_LEAVES_RANGE_EMPTY)) return;
  KeyRange range = Take(std::prev(above));
  Insert({std::move(range.from), std::string(write.key)});
  if (bytes_ < kMaxBytes / 2) Insert({successor(), std::move(range.to)});
}

const std::string* EmptyRanges::Skip(std::string_view key, bool reverse) const {
  const auto above = reverse ? ranges_.lower_bound(key) : ranges_.upper_bound(key);
  if (above == ranges_.begin()) return nullptr;
  const auto& [from, to] = *std::prev(above);
  if (reverse) return key <= to ? &from : nullptr;
  return key < to ? &to : nullptr;
}

EmptyRanges EmptyRanges::Ahead(std::string_view key, bool reverse, std::size_t count) const {
  EmptyRanges ahead;
  auto next = ranges_.lower_bound(key);
  if (!reverse && next != ranges_.begin() && std::prev(next)->second > key) --next;
  for (; count > 0 && next != (reverse ? ranges_.begin() : ranges_.end()); --count) {
    const auto range = reverse ? --next : next++;
    ahead.Insert({range->first, range->second});
  }
  return ahead;
}

KeyRange MeasureRun(const RowView& view, const TombstoneRun& run) {
  const auto cursor = view.NewPrefixCursor({.prefix = run.prefix, .reverse = run.reverse});
  cursor->Seek(run.reverse ? run.range.to : run.range.from);
  if (!cursor->status()) return {};
  if (!cursor->Valid() || !cursor->key().starts_with(run.prefix)) return run.range;
  const std::string row(cursor->key());
  return run.reverse ? KeyRange{row + '\0', run.range.to} : KeyRange{run.range.from, row};
}

class SkippingView::Cursor final : public RowCursor {
 public:
  Cursor(const SkippingView& view, const PrefixRange& range)
      : view_(view),
        cursor_(view.view_.NewPrefixCursor(range)),
        prefix_(range.prefix),
        reverse_(range.reverse) {}

  void Seek(std::string_view key) override {
    position_ = key;
    SkipRange();
    cursor_->Seek(position_);
    OnMoved();
  }
  void Next() override {
    position_ = cursor_->key();
    if (!reverse_) position_.push_back('\0');
    SkipRange() ? cursor_->Seek(position_) : cursor_->Next();
    OnMoved();
  }
  bool Valid() const override { return valid_; }
  std::string_view key() const override { return cursor_->key(); }
  std::string_view value() const override { return cursor_->value(); }
  std::size_t deferred_bytes() const override { return cursor_->deferred_bytes(); }
  Status LoadValue() override { return cursor_->LoadValue(); }
  Status status() const override { return cursor_->status(); }

 private:
  bool SkipRange() {
    const std::string* beyond = view_.ranges_.Skip(position_, reverse_);
    if (beyond == nullptr) return false;
    SOMETIMES(scan_skips_an_empty_range);
    position_ = *beyond;
    return true;
  }
  void OnMoved() {
    valid_ = cursor_->Valid();
    if (valid_ || !cursor_->StoppedAtTombstones()) return;
    KeyRange ahead{prefix_, PrefixEnd(prefix_)};
    if (position_ < ahead.from || position_ > ahead.to) return;
    (reverse_ ? ahead.to : ahead.from) = position_;
    view_.tombstones_ = {prefix_, std::move(ahead), reverse_};
  }

  const SkippingView& view_;
  const std::unique_ptr<RowCursor> cursor_;
  const std::string prefix_;
  const bool reverse_;
  std::string position_;  // a Seek to this key equals the last move
  bool valid_ = false;
};

std::unique_ptr<RowCursor> SkippingView::NewPrefixCursor(const PrefixRange& range) const {
  return std::make_unique<Cursor>(*this, range);
}

}  // namespace decree::store

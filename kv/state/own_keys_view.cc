#include "kv/state/own_keys_view.h"

#include <string>
#include <utility>

#include "kv/api/shard_ranges.h"

namespace decree::store {
namespace {

// A seek costs about as much as this many steps.
constexpr std::size_t kStepsBeforeSeek = 8;
constexpr std::size_t kMaxNonBlockingSkippedBytes = std::size_t{256} << 10;

// The row's key up to the end of its tag. All keys that begin with it have the same hash.
std::string_view TaggedPrefix(std::string_view row_key) {
  const std::string_view key = row_key.substr(1);
  const std::string_view tag = HashedPart(key);
  if (tag.size() == key.size()) return {};
  return row_key.substr(0, static_cast<std::size_t>(tag.data() - row_key.data()) + tag.size() + 1);
}

class OwnKeysCursor final : public RowCursor {
 public:
  OwnKeysCursor(const RowView& view, const PrefixRange& range, const ShardRange& own,
                std::size_t max_skipped_bytes)
      : cursor_(view.NewPrefixCursor(range)),
        foreign_(own),
        prefix_(range.prefix),
        reverse_(range.reverse),
        blocking_(range.mode == ReadMode::kBlocking),
        max_skipped_bytes_(blocking_ ? max_skipped_bytes : kMaxNonBlockingSkippedBytes) {
    DECREE_CHECK(prefix_.starts_with('d'));
  }

  void Seek(std::string_view key) override {
    cursor_->Seek(key);
    SkipForeignRows();
  }
  void Next() override {
    cursor_->Next();
    SkipForeignRows();
  }
  bool Valid() const override { return !gave_up_ && cursor_->Valid(); }
  std::string_view key() const override { return cursor_->key(); }
  std::string_view value() const override { return cursor_->value(); }
  std::size_t deferred_bytes() const override { return cursor_->deferred_bytes(); }
  Status LoadValue() override { return cursor_->LoadValue(); }
  Status status() const override { return gave_up_ ? Status(Errc::kBusy) : cursor_->status(); }
  bool StoppedAtTombstones() const override { return gave_up_ || cursor_->StoppedAtTombstones(); }

 private:
  bool AtForeignRow() const {
    return cursor_->Valid() && key().starts_with(prefix_) && foreign_.HasRow(key());
  }

  void SkipForeignRows() {
    for (std::size_t steps = 1; AtForeignRow(); ++steps) {
      if (skipped_bytes_ >= max_skipped_bytes_ ||
          (!blocking_ && steps > kMaxNonBlockingForeignRows)) {
        gave_up_ = !blocking_;
        return;
      }
      skipped_bytes_ += key().size() + value().size() + deferred_bytes();
      const std::string tagged(steps % kStepsBeforeSeek == 0 ? TaggedPrefix(key()) : "");
      tagged.empty() ? cursor_->Next() : cursor_->Seek(reverse_ ? tagged : PrefixEnd(tagged));
    }
  }

  const std::unique_ptr<RowCursor> cursor_;
  const ForeignRows foreign_;
  const std::string prefix_;
  const bool reverse_;
  const bool blocking_;
  const std::size_t max_skipped_bytes_;
  std::size_t skipped_bytes_ = 0;
  bool gave_up_ = false;
};

}  // namespace

std::unique_ptr<RowCursor> OwnKeysView::NewPrefixCursor(const PrefixRange& range) const {
  if (own_.depth == 0) return view_.NewPrefixCursor(range);
  return std::make_unique<OwnKeysCursor>(view_, range, own_, max_skipped_bytes_);
}

}  // namespace decree::store

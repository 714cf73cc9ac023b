#include "kv/engine/undo_reader.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "decree/types.h"
#include "kv/base/check.h"
#include "kv/base/interrupt.h"
#include "kv/text/whole_text.h"

namespace decree::store {
namespace {

constexpr std::size_t kMaxUndoRecordBytes = 2 * kMaxValueBytes;
// A cut adds its few metadata rows without counting them.
constexpr std::size_t kMaxUndoKeyBytes = kMaxWrittenKeyBytes + (std::size_t{1} << 20);

struct UndoEntry {
  std::string key;
  std::uint64_t offset = 0;  // of the value in the file
  std::uint32_t size = 0;
  bool existed = false;  // false: the cut had no such row
};
using UndoIndex = std::vector<UndoEntry>;  // in key order

// An UndoRecord that points into the bytes that it was decoded from.
struct UndoRecordView {
  std::string_view key;
  std::optional<std::string_view> value;
  DECREE_FIELDS(key, value)
};

Error DamagedUndo(const UndoSource& undo, std::uint64_t offset, const std::string& problem) {
  return {Errc::kCorruption,
          undo.name + " is damaged at byte " + std::to_string(offset) + ": " + problem};
}

Result<UndoIndex> ReadUndoIndex(const UndoSource& undo) {
  constexpr std::size_t kWindowBytes = 4 * kMaxUndoRecordBytes;
  UndoIndex index;
  std::size_t key_bytes = 0;
  std::uint64_t offset = 0;
  for (bool last = false; !last;) {
    if (Interrupted()) return GivenUp();
    const Result<std::string> window = undo.read(offset, kWindowBytes);
    if (!window) return window.error();
    last = window->size() < kWindowBytes;
    // A record that may cross the end of this window is left to the next one.
    for (Reader reader(*window); reader.left() > (last ? 0 : kMaxUndoRecordBytes);) {
      const std::size_t before = reader.left();
      UndoRecordView record;
      Get(reader, record);
      const std::size_t bytes = before - reader.left();
      if (!reader.ok() || bytes > kMaxUndoRecordBytes) {
        return DamagedUndo(
            undo, offset,
            "a record is malformed, or above the limit of " + text::LimitText(kMaxUndoRecordBytes));
      }
      if (record.key <= (index.empty() ? std::string_view() : index.back().key)) {
        return DamagedUndo(undo, offset, "its keys are out of order");
      }
      key_bytes += kBytesPerWrittenKey + record.key.size();
      if (key_bytes > kMaxUndoKeyBytes) {
        return DamagedUndo(undo, offset,
                           "its keys are above the limit of " + text::LimitText(kMaxUndoKeyBytes));
      }
      offset += bytes;
      const auto size = static_cast<std::uint32_t>(record.value.value_or("").size());
      index.push_back({std::string(record.key), offset - size, size, record.value.has_value()});
    }
  }
  return index;
}

Result<std::string> ReadUndoValue(const UndoSource& undo, const UndoEntry& entry) {
  DECREE_CHECK(entry.existed);
  Result<std::string> value = undo.read(entry.offset, entry.size);
  if (!value || value->size() == entry.size) return value;
  return DamagedUndo(undo, entry.offset, "it was truncated while it was read");
}

UndoIndex::const_iterator FirstUndoEntryFrom(const UndoIndex& index, std::string_view key) {
  return std::ranges::lower_bound(
      index, key, {}, [](const UndoEntry& entry) { return std::string_view(entry.key); });
}

class UndoneCursor final : public RowCursor {
 public:
  UndoneCursor(std::unique_ptr<RowCursor> later, const UndoSource& undo, const UndoIndex& index)
      : later_(std::move(later)), undo_(undo), index_(index), entry_(index.end()) {}

  void Seek(std::string_view key) override {
    failure_ = {};
    entry_ = FirstUndoEntryFrom(index_, key);
    later_->Seek(key);
    Settle();
  }
  bool Valid() const override { return failure_ && (restored_ || later_->Valid()); }
  void Next() override {
    DECREE_CHECK(Valid());
    if (restored_) {
      ++entry_;
    } else {
      later_->Next();
    }
    Settle();
  }
  std::string_view key() const override { return restored_ ? entry_->key : later_->key(); }
  std::string_view value() const override { return restored_ ? *restored_ : later_->value(); }
  Status status() const override { return failure_ ? later_->status() : failure_; }

 private:
  // Passes the rows that the cut did not have, and those that it had with another value.
  void Settle() {
    restored_.reset();
    for (; entry_ != index_.end(); ++entry_) {
      if (later_->Valid() && later_->key() < entry_->key) return;
      if (later_->Valid() && later_->key() == entry_->key) later_->Next();
      // After a failed read, the next entry is not necessarily the next row.
      if (!later_->status()) return;
      if (!entry_->existed) continue;
      Result<std::string> value = ReadUndoValue(undo_, *entry_);
      if (value) {
        restored_ = *std::move(value);
      } else {
        failure_ = value.error();
      }
      return;
    }
  }

  const std::unique_ptr<RowCursor> later_;
  const UndoSource& undo_;
  const UndoIndex& index_;
  UndoIndex::const_iterator entry_;      // the first that is not before the current row
  std::optional<std::string> restored_;  // set if the current row is that of `entry_`
  Status failure_;
};

class UndoneRows final : public RowView {
 public:
  UndoneRows(std::unique_ptr<RowView> checkpoint, UndoSource undo, UndoIndex index)
      : checkpoint_(std::move(checkpoint)), undo_(std::move(undo)), index_(std::move(index)) {}

  StoredRow Get(std::string_view key) const override {
    const auto entry = FirstUndoEntryFrom(index_, key);
    if (entry == index_.end() || entry->key != key) return checkpoint_->Get(key);
    if (!entry->existed) return std::optional<std::string>();
    Result<std::string> value = ReadUndoValue(undo_, *entry);
    if (!value) return value.error();
    return std::optional<std::string>(*std::move(value));
  }
  std::unique_ptr<RowCursor> NewCursor() const override {
    return std::make_unique<UndoneCursor>(checkpoint_->NewCursor(), undo_, index_);
  }

 private:
  const std::unique_ptr<RowView> checkpoint_;
  const UndoSource undo_;
  const UndoIndex index_;
};

}  // namespace

Result<std::unique_ptr<RowView>> OpenUndone(std::unique_ptr<RowView> checkpoint, UndoSource undo) {
  DECREE_CHECK(checkpoint != nullptr && undo.read != nullptr);
  Result<UndoIndex> index = ReadUndoIndex(undo);
  if (!index) return index.error();
  return std::unique_ptr<RowView>(
      std::make_unique<UndoneRows>(std::move(checkpoint), std::move(undo), *std::move(index)));
}

}  // namespace decree::store

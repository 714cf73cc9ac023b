#include "kv/engine/row_cut.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/engine/undo_reader.h"

namespace decree::store {
namespace {

constexpr std::size_t kUndoPieceBytes = std::size_t{256} << 10;

}  // namespace

RowCut::RowCut(std::shared_ptr<const RowView> view, RowCutOptions options)
    : options_(std::move(options)), view_(std::move(view)) {}

bool RowCut::OnWrite(std::span<const RowChange> batch) {
  const std::lock_guard lock(mutex_);
  if (!view_) return false;
  std::size_t added = 0;
  for (const RowChange& row : batch) {
    const bool restored =
        row.key.starts_with(options_.prefix) || std::ranges::count(options_.metadata, row.key) > 0;
    if (!restored || !written_.emplace(row.key).second) continue;
    added += kBytesPerWrittenKey + row.key.size();
  }
  written_bytes_ += added;
  if (added == 0 || options_.memory->fetch_add(added) + added <= kMaxWrittenKeyBytes) return true;
  view_.reset();
  TakeWritten();
  return false;
}

std::set<std::string> RowCut::TakeWritten() {
  *options_.memory -= std::exchange(written_bytes_, 0);
  return std::exchange(written_, {});
}

void RowCut::Abandon() {
  const std::lock_guard lock(mutex_);
  view_.reset();
  TakeWritten();
}

Status RowCut::AddUndoFile(SnapshotSource& checkpoint) {
  std::unique_lock lock(mutex_);
  const std::shared_ptr<const RowView> view = std::move(view_);
  std::set<std::string> keys = TakeWritten();
  lock.unlock();
  if (!view) return Error(Errc::kUnavailable, "the shard has changed too much since the cut");
  if (keys.empty() || DECREE_BUG(CUT_NOT_UNDONE)) return {};
  keys.insert(options_.metadata.begin(), options_.metadata.end());
  std::string piece;
  for (const std::string& key : keys) {
    StoredRow row = view->Get(key);
    if (!row) return row.error();
    AppendEncoded(piece, UndoRecord{key, *std::move(row)});
    if (piece.size() < kUndoPieceBytes && &key != &*keys.rbegin()) continue;
    if (Status added = checkpoint.Append(kUndoFile, piece); !added) return added;
    piece.clear();
  }
  return {};
}

Result<std::unique_ptr<RowView>> Undo(std::unique_ptr<RowView> checkpoint,
                                      std::string_view undo_file) {
  auto read = [bytes = std::string(undo_file)](std::uint64_t offset, std::size_t size) {
    return Result<std::string>(bytes.substr(offset, size));
  };
  return OpenUndone(std::move(checkpoint), {std::string(kUndoFile), std::move(read)});
}

}  // namespace decree::store

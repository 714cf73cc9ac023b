#include "kv/engine/row_cut.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/engine/undo_reader.h"

namespace decree::store {
namespace {

constexpr std::size_t kUndoPieceBytes = std::size_t{256} << 10;

}  // namespace

RowCut::RowCut(std::shared_ptr<const RowView> view, RowCutOptions options)
    : options_(std::move(options)), view_(std::move(view)) {}

void RowCut::OnWrite(std::span<const RowChange> batch) {
  const std::lock_guard lock(mutex_);
  if (!view_ || sealed_) return;
  std::size_t added = 0;
  for (const RowChange& row : batch) {
    const bool restored =
        row.key.starts_with(options_.prefix) || std::ranges::count(options_.metadata, row.key) > 0;
    if (!restored || !written_.emplace(row.key).second) continue;
    added += kBytesPerWrittenKey + row.key.size();
  }
  written_bytes_ += added;
  *options_.memory += added;
  if (written_bytes_ <= kMaxWrittenKeyBytes) return;
  // A single batch had so many keys that no reader would accept the undo file.
  view_.reset();
  TakeWritten();
}

RowCut::Pressure RowCut::pressure() const {
  const std::lock_guard lock(mutex_);
  const std::size_t used = *options_.memory;
  if (!view_ || sealed_ || used <= options_.memory_limit / 2) return Pressure::kNone;
  return used <= options_.memory_limit ? Pressure::kHalfFull : Pressure::kFull;
}

void RowCut::StartCheckpoint(Engine& rows) {
  {
    const std::lock_guard lock(mutex_);
    if (stage_ != Stage::kPinned) return;
    stage_ = Stage::kCheckpointing;
  }
  rows.Checkpoint(
      [self = shared_from_this()](Files files) { self->OnCheckpoint(std::move(files)); });
}

void RowCut::TakeCheckpoint(Engine& rows, Engine::SnapshotDone done) {
  StartCheckpoint(rows);
  std::unique_lock lock(mutex_);
  DECREE_CHECK(done && !reader_);
  if (!files_) {
    reader_ = std::move(done);
    return;
  }
  Files files = *std::exchange(files_, std::nullopt);
  lock.unlock();
  done(std::move(files));
}

void RowCut::Seal() {
  const std::lock_guard lock(mutex_);
  DECREE_CHECK(stage_ != Stage::kPinned && !sealed_);
  sealed_ = true;
}

bool RowCut::RunAfterCheckpoint(std::function<void()> task) {
  const std::lock_guard lock(mutex_);
  DECREE_CHECK(stage_ != Stage::kPinned && !after_checkpoint_);
  if (stage_ == Stage::kCheckpointed) return false;
  after_checkpoint_ = std::move(task);
  return true;
}

void RowCut::OnCheckpoint(Files files) {
  std::unique_lock lock(mutex_);
  DECREE_CHECK(stage_ == Stage::kCheckpointing);
  stage_ = Stage::kCheckpointed;
  const std::function<void()> task = std::exchange(after_checkpoint_, nullptr);
  lock.unlock();
  if (task) task();  // first, because the undo file may take long

  if (const Status added = files ? AddUndoFile(**files) : Status(); !added) files = added.error();
  Abandon();

  lock.lock();
  if (!reader_) {
    files_ = std::move(files);
    return;
  }
  const Engine::SnapshotDone done = std::exchange(reader_, nullptr);
  lock.unlock();
  done(std::move(files));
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
  if (!view) return Error(Errc::kUnavailable, "the replica has given up its cut");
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

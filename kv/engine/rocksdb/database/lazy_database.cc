#include "kv/engine/rocksdb/database/lazy_database.h"

#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "kv/engine/failed_read.h"
#include "kv/engine/rocksdb/read/rocks_view.h"

namespace decree::store {
namespace {

// Opening writes a manifest and an options file, and would wait for that space.
constexpr std::uint64_t kBytesToOpen = std::uint64_t{256} << 10;

// Its last reader may be a worker, which must not wait while it closes. Not on the pool of jobs,
// whose threads may all be waiting for that closing.
std::shared_ptr<RocksDatabase> ClosingInBackground(std::shared_ptr<RocksDatabase> database,
                                                   std::shared_ptr<BackgroundPool> reads) {
  RocksDatabase* const pointer = database.get();
  return {pointer, [database = std::move(database), reads = std::move(reads)](auto*) mutable {
            const std::shared_ptr<RowsUse> use = database->use();
            reads->Submit(use, [closed = std::move(database)] {});
          }};
}

// What turns the rows as of `from` into those as of `to`.
std::vector<RowChange> ChangesBetween(const RowTable& table, RowTable::Sequence from,
                                      RowTable::Sequence to) {
  std::vector<RowChange> changes;
  if (from == to) return changes;
  RowTable::Iterator row(table);
  for (row.Seek({}); row.Valid(); row.Next()) {
    const std::optional<RowChange> before = row.change(from);
    const std::optional<RowChange> after = row.change(to);
    if (after && (!before || before->value != after->value)) changes.push_back(*after);
  }
  return changes;
}

}  // namespace

std::unique_ptr<RowView> LazyDatabase::Layers::ViewOf(RowLayer changed) const {
  DECREE_CHECK(!writable);
  auto stored = read_only ? NewRocksView(read_only, /*pinned=*/false) : nullptr;
  return std::make_unique<LayeredView>(RowLayers{std::move(changed)}, std::move(stored));
}

// It counts as an open database, because a job may still be about to open one.
LazyDatabase::LazyDatabase(Options options, std::shared_ptr<RocksDatabase> writable,
                           std::shared_ptr<RocksDatabase> read_only)
    : options_(std::move(options)) {
  DECREE_CHECK(!writable || !read_only);
  options_.use->DatabaseOpened();
  layers_ = writable ? WritableLayers(std::move(writable)) : ReadOnlyLayers(std::move(read_only));
}

LazyDatabase::~LazyDatabase() {
  layers_ = {};
  options_.use->DatabaseClosed();
}

LazyDatabase::Layers LazyDatabase::ReadOnlyLayers(std::shared_ptr<RocksDatabase> database) const {
  if (!database) return {nullptr, std::make_shared<RowTable>(), nullptr};
  return {nullptr, std::make_shared<RowTable>(),
          ClosingInBackground(std::move(database), options_.pools.reads)};
}

LazyDatabase::Layers LazyDatabase::WritableLayers(std::shared_ptr<RocksDatabase> database) const {
  return {std::make_shared<RocksEngine>(std::move(database), options_.pools, options_.staging),
          nullptr, nullptr};
}

LazyDatabase::Layers LazyDatabase::layers() const {
  const std::shared_lock lock(mutex_);
  return layers_;
}

LazyDatabase::Layers LazyDatabase::LayersToChange() {
  const std::shared_lock lock(mutex_);
  ++changes_;
  return layers_;
}

std::uint64_t LazyDatabase::UnflushedBytes() const {
  const std::shared_lock lock(mutex_);
  return layers_.writable ? layers_.writable->UnflushedBytes() : layers_.changes->bytes();
}

Status LazyDatabase::Write(std::span<const RowChange> changes) {
  std::unique_lock writing(write_mutex_);
  std::shared_lock lock(mutex_);
  if (shut_down_) return Error(Errc::kCancelled, options_.path + ": the database is closed");
  if (failure_) return *failure_;
  ++changes_;
  const Layers layers = layers_;
  lock.unlock();
  if (layers.writable) return layers.writable->database()->Write(changes);
  for (RowChange change : changes) {
    change.fresh = !layers.read_only;
    layers.changes->Add(change);
  }
  layers.changes->Publish();
  writing.unlock();
  if (layers.changes->bytes() >= options_.limits.open_at_bytes && !opening_.exchange(true))
    OpenInBackground();
  return {};
}

// The lock keeps an opening from overlooking the holder.
void LazyDatabase::HoldView(const std::shared_ptr<ViewHolder>& holder) {
  const std::shared_lock lock(mutex_);
  if (shut_down_) return;
  if (layers_.writable) return holder->Replace(layers_.writable->View());
  const RowLayer changed{layers_.changes};
  holder->Replace(layers_.ViewOf(changed));
  const std::lock_guard listing(held_mutex_);
  if (held_.size() == held_.capacity()) {
    std::erase_if(held_, [](const Held& held) { return held.holder.expired(); });
  }
  held_.push_back({holder, changed.as_of});
}

std::vector<LazyDatabase::Held> LazyDatabase::TakeHeld() {
  const std::lock_guard listing(held_mutex_);
  return std::exchange(held_, {});
}

// It stops at the moment of each held view, so that the view can become a snapshot of RocksDB.
// Otherwise the view would keep the table, the read-only instance and, through PinFiles, a
// memtable.
Status LazyDatabase::WriteChanges(const RowTable& changes, RocksEngine& engine) {
  RocksDatabase& database = *engine.database();
  RowTable::Sequence written = 0;
  for (const Held& held : TakeHeld()) {
    const std::shared_ptr<ViewHolder> holder = held.holder.lock();
    if (!holder) continue;
    DECREE_CHECK(held.as_of >= written);
    Status status = database.Write(ChangesBetween(changes, written, held.as_of));
    if (!status) return status;
    written = held.as_of;
    SOMETIMES(held_view_moved_to_writable_database);
    holder->Replace(engine.View());
  }
  return database.Write(written == 0 ? changes.Changes()
                                     : ChangesBetween(changes, written, changes.published()));
}

void LazyDatabase::OpenInBackground() {
  options_.pools.jobs->Submit(options_.use, [self = shared_from_this()] {
    [[maybe_unused]] const auto reported_by_write = self->OpenForWriting();
    self->opening_ = false;
  });
}

Result<std::shared_ptr<RocksDatabase>> LazyDatabase::OpenWritable(
    const std::shared_ptr<RocksDatabase>& read_only) const {
  const Status room = options_.shared->CheckRoom(kBytesToOpen, options_.path);
  if (!room) return room.error();
  if (!read_only) {
    const Status named = options_.shared->files()->SyncDirectory(DirectoryOf(options_.path));
    if (!named) return named.error();
    return OpenRocksDatabase(options_.path, /*create=*/true, options_.shared, options_.use,
                             options_.filter);
  }
  auto database = OpenStoredRows(options_.directory(), RocksAccess::kReadWrite, StateOf(read_only));
  if (database) {
    SOMETIMES(read_only_database_opened_for_writing);
    RocksDatabase::PinFiles(*database, *read_only);  // its views may outlive the next compaction
  }
  return database;
}

Result<std::shared_ptr<RocksEngine>> LazyDatabase::OpenForWriting() {
  const std::lock_guard transition(transition_mutex_);
  Layers before;  // these two may close a database, so they are destroyed without mutex_
  Layers after;
  std::shared_lock lock(mutex_);
  ++changes_;
  if (!shut_down_ && !failure_ && !layers_.writable) {
    before = layers_;
    lock.unlock();
    auto opened = OpenWritable(before.read_only);
    if (!opened && opened.error() == kFailedRead) {
      options_.use->OnReadError({Errc::kIo, opened.error().detail()});
      return Error(Errc::kBusy, opened.error().detail());
    }
    if (!opened && opened.error() == Errc::kBusy) return opened.error();
    if (!opened && options_.shared->sync_failed())
      options_.shared->OnFailure(opened.error());  // P8
    if (opened) after = WritableLayers(*opened);
    if (!opened && opened.error() == Errc::kCorruption) options_.use->OnReadError(opened.error());
    {
      const std::lock_guard writing(write_mutex_);
      const Status filled =
          opened ? WriteChanges(*before.changes, *after.writable) : opened.error();
      const std::lock_guard replacing(mutex_);
      for (const Held& late : TakeHeld()) {  // these see all changes, because writes wait
        const std::shared_ptr<ViewHolder> holder = late.holder.lock();
        if (holder && filled) holder->Replace(after.writable->View());
      }
      if (filled && !shut_down_) layers_ = after;
      if (!filled) failure_ = filled.error();
    }
    lock.lock();
  }
  if (shut_down_) return Error(Errc::kCancelled, options_.path + ": the database is closed");
  if (failure_) return *failure_;
  return layers_.writable;
}

// The job does not hold this object while it is queued, or removing the replica would wait for the
// compactions of others.
void LazyDatabase::CloseIfIdle(std::chrono::nanoseconds now) {
  std::shared_lock lock(mutex_);
  if (!layers_.writable || closing_) return;
  const std::uint64_t changes = changes_;
  if (std::exchange(changes_when_idle_, changes) != changes) idle_since_ = now;
  const bool large_flush = layers_.writable->UnflushedBytes() >= options_.limits.open_at_bytes / 4;
  const std::chrono::seconds limit =
      large_flush ? kFlushAndCloseDatabaseAfter : options_.limits.close_after;
  if (now - idle_since_ < limit || layers_.writable->DiskFull()) return;
  closing_ = true;
  lock.unlock();
  options_.pools.compactions->Submit(
      nullptr, [weak = weak_from_this(), use = options_.use, changes] {
        use->JobQueued();
        if (const auto self = weak.lock()) {
          self->Close(changes);
          ++self->changes_;  // if it is still open, the next attempt waits again
          self->closing_ = false;
        }
        use->JobDone();
      });
}

// Gives up if anything else uses the database. Two writable instances of one directory would delete
// each other's files, so this one has to be gone before transition_mutex_ is released.
void LazyDatabase::Close(std::uint64_t changes) {
  const std::lock_guard transition(transition_mutex_);
  std::shared_ptr<RocksDatabase> database;
  const auto is_unused = [&] {
    return !shut_down_ && changes_ == changes && layers_.writable.use_count() == 1 &&
           database.use_count() == 2;
  };
  {
    const std::lock_guard lock(mutex_);
    if (layers_.writable) database = layers_.writable->database();
    if (!is_unused()) return;
  }
  const bool flush = database->unflushed_bytes() > 0 && !DECREE_BUG(IDLE_DATABASE_NOT_FLUSHED);
  if (flush && !database->Flush()) return;
  if (database->QueueBlobCollection() && !database->CollectBlobs()) return;
  const std::uint64_t version = database->version();
  // Only this instance knows of a failed compaction, and its next write has to report it (P8).
  const auto is_settled = [&] {
    return !database->NeedsCompaction() && !database->HadBackgroundError() &&
           database->version() == version;
  };
  if (!is_settled()) return;
  const RowsState state = DECREE_BUG(IDLE_DATABASE_NOT_FLUSHED) ? RowsState() : StateOf(database);
  auto read_only = OpenStoredRows(options_.directory(), RocksAccess::kReadOnly, state);
  // The next opening may size the levels differently, and must not compact under read-only views.
  if (read_only && (*read_only)->NeedsCompaction()) return;
  const std::lock_guard lock(mutex_);
  if (!is_unused() || !is_settled()) return;  // then a difference proves nothing either
  if (!read_only) {  // the writable instance goes on, because it still knows all its tables
    if (read_only.error() == Errc::kCorruption) options_.use->OnReadError(read_only.error());
    return;
  }
  SOMETIMES(idle_database_closed);
  layers_ = ReadOnlyLayers(*std::move(read_only));
}

Status LazyDatabase::Verify() {
  if (Status whole = VerifyManifest(); !whole) return whole;
  const std::shared_ptr<RocksDatabase> stored = layers().stored();
  return stored ? stored->Verify() : Status();
}

Status LazyDatabase::VerifyManifest() {
  const std::lock_guard transition(transition_mutex_);  // an opening writes a new manifest
  const std::shared_ptr<RocksDatabase> stored = layers().stored();
  Status whole = stored ? CheckManifest(*stored) : Status();
  if (!whole) options_.use->OnReadError(whole.error());
  return whole;
}

// Closing a database takes milliseconds, which a worker does not have.
void LazyDatabase::Shutdown() {
  Layers layers;
  {
    const std::lock_guard lock(mutex_);
    shut_down_ = true;
    layers = std::exchange(layers_, {});
  }
  options_.use->EngineGone();
  if (!layers.writable) return;
  layers.writable->database()->CancelCompaction();
  options_.pools.jobs->Submit(options_.use, [closed = std::move(layers)] {});
}

}  // namespace decree::store

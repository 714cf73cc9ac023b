#include "kv/engine/pending_rows.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "kv/engine/row_writer.h"
#include "kv/engine/table_queue.h"

namespace decree::store {
namespace {

// Copying the live rows then costs at most a third of what it cost to write the table.
constexpr std::uint64_t kGarbageFactor = 4;
constexpr std::uint64_t kMinCopiedTableBytes = std::uint64_t{16} << 10;
// The active table grows beyond its limit while the engine is busy with a frozen one.
constexpr std::uint64_t kStallBeyondLimitBytes = std::uint64_t{32} << 20;
// A flush normally comes first, and none is larger.
constexpr std::uint64_t kMaxBulkTableBytes = std::uint64_t{64} << 20;
constexpr std::uint64_t kOpenDatabaseBytes = std::uint64_t{160} << 10;  // without any row

}  // namespace

PendingRows::PendingRows(std::unique_ptr<Engine> engine, std::uint64_t limit)
    : owned_(std::move(engine)),
      engine_(*owned_),
      tables_(std::make_shared<TableQueue>(engine_)),
      limit_(limit) {}

PendingRows::PendingRows(Engine& engine)
    : engine_(engine), tables_(std::make_shared<TableQueue>(engine_)) {}

// A view must not outlive its engine.
PendingRows::~PendingRows() {
  for (const std::weak_ptr<RowCut>& weak : cuts_) {
    if (const auto cut = weak.lock()) cut->Abandon();
  }
  tables_->Close();
}

// The engine gets whole tables in order, so it has exactly the view's rows after the frozen one.
std::shared_ptr<const HeldView> PendingRows::NewHeldView() {
  auto held = std::make_shared<HeldView>(View());
  if (held_views_.size() == held_views_.capacity()) {
    std::erase_if(held_views_, [](const auto& view) { return view.expired(); });
  }
  held_views_.push_back(held);
  Freeze([weak = std::weak_ptr(held), bytes = tables_->bytes()](const Result<Engine*>& engine) {
    const std::shared_ptr<HeldView> view = weak.lock();
    if (view) engine ? (*engine)->HoldView(view) : view->OnTablesKept(bytes);
  });
  return held;
}

PendingRows::HeldViews PendingRows::held_views() const {
  HeldViews views = held_views_;
  std::erase_if(views, [](const auto& view) { return view.expired(); });
  return views;
}

// Nothing else would ever flush the recent writes, and so free their memory.
void PendingRows::Retire() {
  flush_observer_ = nullptr;
  Flush([](const Status& /*still_counted*/) {});
  deferred_ = nullptr;
  observer_ = nullptr;
  retired_ = true;
}

std::uint64_t PendingRows::RetiredBytes() const {
  return retired_ ? kOpenDatabaseBytes + UnflushedBytes() : 0;
}

std::shared_ptr<RowCut> PendingRows::TakeCut(RowCutOptions options) {
  std::erase_if(cuts_, [](const auto& weak) { return weak.expired(); });
  auto cut = std::make_shared<RowCut>(NewHeldView(), std::move(options));
  cuts_.push_back(cut);
  return cut;
}

bool PendingRows::HasCut(const RowCut& cut) const {
  return std::ranges::any_of(cuts_, [&](const auto& weak) { return weak.lock().get() == &cut; });
}

void PendingRows::SetBulk(bool bulk) {
  RowTable& table = tables_->active();
  table.SetBulk(bulk);
  engine_has_memory_ = engine_.ExpectTable(table.bulk() ? table.bytes() : 0);
}

std::uint64_t PendingRows::Limit() const {
  const bool grows = tables_->active().bulk() && engine_has_memory_;
  return grows ? std::max(limit_, kMaxBulkTableBytes) : limit_;
}

// Before a batch and not after it, because only then do the deferred rows belong to the last one.
void PendingRows::MakeRoom() {
  RelieveCuts();
  const RowTable& table = tables_->active();
  if (table.bytes() <= std::min(limit_, kMinCopiedTableBytes)) return;
  if (table.bytes() > kGarbageFactor * table.live_bytes()) {
    SOMETIMES(pending_garbage_dropped);
    SetBulk(false);
    return tables_->DropGarbage();
  }
  if (table.bulk()) engine_has_memory_ = engine_.ExpectTable(table.bytes());
  if (table.bytes() > Limit() && !tables_->has_frozen()) Freeze(nullptr);
}

void PendingRows::RelieveCuts() {
  for (const std::weak_ptr<RowCut>& weak : cuts_) {
    const std::shared_ptr<RowCut> cut = weak.lock();
    const RowCut::Pressure pressure = cut ? cut->pressure() : RowCut::Pressure::kNone;
    if (pressure == RowCut::Pressure::kNone) continue;
    cut->StartCheckpoint(*this);
    if (pressure == RowCut::Pressure::kHalfFull) continue;
    // The engine gets the rows that the cut knows of, and no others until the checkpoint is made.
    cut->Seal();
    Freeze([cut, tables = tables_](const Result<Engine*>& engine) {
      if (!engine) return cut->Abandon();
      if (cut->RunAfterCheckpoint([tables] { tables->Resume(); })) tables->Pause();
    });
  }
}

void PendingRows::Freeze(TableQueue::Next next) {
  AddDeferredRows();
  tables_->Freeze(std::move(next));
  engine_has_memory_ = engine_.ExpectTable(0);
}

void PendingRows::AddDeferredRows() const {
  RowTable& table = tables_->active();
  DECREE_CHECK(!table.has_unpublished());
  RowBatch batch;
  if (deferred_) deferred_(batch);
  for (const RowWrite& row : batch) table.Add(row.view());
  if (!batch.empty()) table.Publish();
}

Status PendingRows::Commit(std::span<const RowChange> changes) {
  if (!owned_) {
    RowBatch batch;
    for (const RowChange& row : changes) {
      batch.push_back({std::string(row.key), *RowAfter(row), row.fresh});
    }
    tables_->active().Rollback();
    return engine_.Write(std::move(batch));
  }
  if (Status failure = tables_->TakeFailure(); !failure) return failure;
  std::erase_if(cuts_, [changes](const std::weak_ptr<RowCut>& weak) {
    const auto cut = weak.lock();
    if (cut) cut->OnWrite(changes);
    return !cut;
  });
  if (tables_->has_frozen()) SOMETIMES(commit_beside_a_frozen_table);
  ++version_;
  if (cache_used_) Invalidate(changes);
  tables_->active().Publish();
  if (observer_) observer_(changes);
  ++version_;
  return {};
}

Status PendingRows::Write(RowBatch&& batch) {
  RowWriter writer(*this);
  for (const RowWrite& row : batch) writer.Write(row.view());
  return writer.Commit();
}

void PendingRows::WriteInBackground(std::shared_ptr<const RowTable> table, Done done) {
  RowWriter writer(*this);
  for (const RowChange& row : table->Changes()) writer.Write(row);
  done(writer.Commit());
}

bool PendingRows::Stalled() const {
  return tables_->active().bytes() > Limit() + kStallBeyondLimitBytes ? tables_->has_frozen()
                                                                      : engine_.Stalled();
}

void PendingRows::Invalidate(std::span<const RowChange> changes) const {
  for (const RowChange& row : changes) {
    const bool expires = DECREE_BUG(EXPIRED_ROW_STAYS_CACHED) && !row.value &&
                         &row != &changes.back() && (&row + 1)->key.starts_with('e');
    if (!expires) cache_->Invalidate(owner_, row.key);
  }
}

void PendingRows::UseCache(std::shared_ptr<RowCache> cache, RowCache::Owner owner, bool verify) {
  DECREE_CHECK(!cache_ && owned_);
  cache_ = std::move(cache);
  owner_ = owner;
  verify_cache_ = verify;
}

RowCache::Lookup PendingRows::FindCached(std::string_view key) const {
  if (!cache_) return {};
  if (!cache_used_) cache_used_ = true;
  RowCache::Lookup found = cache_->Find(owner_, key);
  // A commit may have invalidated the key already, and not yet published its new row.
  if (found.lease != 0 && version_ % 2 != 0) found.lease = 0;
  if (found.row && verify_cache_) {
    SOMETIMES(row_cache_hit);
    const StoredRow stored = Get(key);
    DECREE_CHECK(!stored || *stored == found.row);
  }
  return found;
}

StoredRow PendingRows::GetCached(std::string_view key, ReadMode mode) const {
  RowCache::Lookup found = FindCached(key);
  if (found.row) return std::move(found.row);
  StoredRow row = mode == ReadMode::kBlocking ? Get(key) : TryGet(key);
  if (found.lease != 0 && row && *row) cache_->Fill(owner_, key, found.lease, **row);
  return row;
}

// It follows a failed GetCached, so a row from disk has missed twice and is always admitted.
void PendingRows::GetCachedInBackground(std::string key, std::function<void(StoredRow)> done) {
  auto fill = [cache = cache_, owner = owner_, key, lease = FindCached(key).lease,
               done = std::move(done)](StoredRow row) {
    if (lease != 0 && row && *row) cache->Fill(owner, key, lease, **row);
    done(std::move(row));
  };
  GetInBackground(std::move(key), std::move(fill));
}

StoredRow PendingRows::Get(std::string_view key) const {
  std::optional<StoredRow> pending = tables_->Find(key);
  return pending ? *std::move(pending) : engine_.Get(key);
}

StoredRow PendingRows::TryGet(std::string_view key) const {
  std::optional<StoredRow> pending = tables_->Find(key);
  return pending ? *std::move(pending) : engine_.TryGet(key);
}

void PendingRows::TryGetMany(std::span<const std::string_view> keys,
                             const KeyVisitor& visit) const {
  std::vector<std::string_view> stored;
  std::vector<std::size_t> places;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (const std::optional<StoredRow> pending = tables_->Find(keys[i])) {
      visit(i, **pending);
    } else {
      stored.push_back(keys[i]);
      places.push_back(i);
    }
  }
  engine_.TryGetMany(stored, [&](std::size_t index, std::optional<std::string_view> row) {
    visit(places[index], row);
  });
}

// If the row is not pending now, the engine holds its current or a later state from now on.
void PendingRows::GetInBackground(std::string key, std::function<void(StoredRow)> done) {
  std::optional<StoredRow> pending = tables_->Find(key);
  if (!pending) return engine_.GetInBackground(std::move(key), std::move(done));
  engine_.ReadInBackground(
      [row = *std::move(pending), done = std::move(done)](const RowView&) { done(row); });
}

// A frozen table may be in both the layers and the engine, with the same rows.
std::unique_ptr<RowView> PendingRows::View() const {
  AddDeferredRows();
  RowLayers layers = tables_->Layers();
  return std::make_unique<LayeredView>(std::move(layers), engine_.View());
}

std::unique_ptr<RowView> PendingRows::UnpinnedView() const {
  RowLayers layers = tables_->Layers();
  return std::make_unique<LayeredView>(std::move(layers), engine_.UnpinnedView());
}

void PendingRows::ReadInBackground(std::function<void(const RowView&)> job) {
  AddDeferredRows();
  engine_.ReadInBackground([layers = tables_->Layers(), job = std::move(job)](
                               const RowView& stored) { job(LayeredView(layers, stored)); });
}

template <class Callback>
void PendingRows::AfterPending(void (Engine::*operation)(Callback), Callback done) {
  if (flush_observer_) flush_observer_();
  Freeze([operation, done = std::move(done)](const Result<Engine*>& engine) {
    if (engine) return ((*engine)->*operation)(done);
    if (done) done(engine.error());
  });
}

void PendingRows::Flush(Done done) { AfterPending(&Engine::Flush, std::move(done)); }

void PendingRows::Checkpoint(SnapshotDone done) {
  AfterPending(&Engine::Checkpoint, std::move(done));
}

void PendingRows::Compact(Done done) { AfterPending(&Engine::Compact, std::move(done)); }

void PendingRows::Reclaim(Done done) { AfterPending(&Engine::Reclaim, std::move(done)); }

// In this order, a table that is just being written counts twice rather than not at all.
std::uint64_t PendingRows::ApproximateBytes() const {
  const std::uint64_t pending = tables_->bytes();
  return pending + engine_.ApproximateBytes();
}

std::uint64_t PendingRows::UnflushedBytes() const {
  const std::uint64_t pending = tables_->bytes();
  return pending + engine_.UnflushedBytes();
}

}  // namespace decree::store

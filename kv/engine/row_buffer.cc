#include "kv/engine/row_buffer.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/mark.h"
#include "kv/engine/failed_view.h"

namespace decree::store {
namespace {

// Beyond these, a view costs more than handing the rows on.
constexpr std::size_t kMaxSearchedRows = 1024;
constexpr std::uint64_t kMaxCopiedBytes = 16 << 10;

std::uint64_t BufferedBytes(std::string_view key, const std::optional<std::string>& value) {
  constexpr std::uint64_t kAround = 100;
  return kAround + key.size() + (value ? value->size() : 0);
}

}  // namespace

RowBuffer::RowBuffer(std::unique_ptr<Engine> engine, std::uint64_t limit)
    : engine_(std::move(engine)), limit_(limit) {}

// A view must not outlive its engine.
RowBuffer::~RowBuffer() {
  for (const std::weak_ptr<RowCut>& weak : cuts_) {
    if (const auto cut = weak.lock()) cut->Abandon();
  }
}

std::shared_ptr<RowCut> RowBuffer::TakeCut(RowCutOptions options) {
  std::erase_if(cuts_, [](const auto& weak) { return weak.expired(); });
  auto cut = std::make_shared<RowCut>(View(), std::move(options));
  cuts_.push_back(cut);
  return cut;
}

bool RowBuffer::HasCut(const RowCut& cut) const {
  return std::ranges::any_of(cuts_, [&](const auto& weak) { return weak.lock().get() == &cut; });
}

Status RowBuffer::Write(RowBatch&& batch) {
  std::erase_if(cuts_, [&batch](const std::weak_ptr<RowCut>& weak) {
    const auto cut = weak.lock();
    return !cut || !cut->OnWrite(batch);
  });
  std::uint64_t bytes = bytes_;
  for (const RowWrite& row : batch) bytes += BufferedBytes(row.key, row.value);
  if (bytes > limit_ || slows_scans_) {
    if (Status handed_on = HandOn(); !handed_on) return handed_on;
  }
  views_since_write_ = 0;
  ++version_;
  if (observer_) observer_(batch);
  const std::lock_guard lock(mutex_);
  ForgetSortedRows();
  if (cache_used_) Invalidate(batch);
  for (RowWrite& row : batch) Keep(std::move(row));
  return {};
}

// A reader that misses from now on waits for the mutex, and so sees the whole batch.
void RowBuffer::Invalidate(const RowBatch& batch) const {
  for (const RowWrite& row : batch) {
    const bool expires = DECREE_BUG(EXPIRED_ROW_STAYS_CACHED) && !row.value &&
                         &row != &batch.back() && (&row + 1)->key.starts_with('e');
    if (!expires) cache_->Invalidate(owner_, row.key);
  }
}

void RowBuffer::UseCache(std::shared_ptr<RowCache> cache, RowCache::Owner owner, bool verify) {
  DECREE_CHECK(!cache_);
  cache_ = std::move(cache);
  owner_ = owner;
  verify_cache_ = verify;
}

RowCache::Lookup RowBuffer::FindCached(std::string_view key) const {
  if (!cache_) return {};
  if (!cache_used_) cache_used_ = true;
  RowCache::Lookup found = cache_->Find(owner_, key);
  if (found.row && verify_cache_) {
    SOMETIMES(row_cache_hit);
    const StoredRow stored = Get(key);
    DECREE_CHECK(!stored || *stored == found.row);
  }
  return found;
}

StoredRow RowBuffer::GetCached(std::string_view key, ReadMode mode) const {
  RowCache::Lookup found = FindCached(key);
  if (found.row) return std::move(found.row);
  StoredRow row = mode == ReadMode::kBlocking ? Get(key) : TryGet(key);
  if (found.lease != 0 && row && *row) cache_->Fill(owner_, key, found.lease, **row);
  return row;
}

// It follows a failed GetCached, so a row from disk has missed twice and is always admitted.
void RowBuffer::GetCachedInBackground(std::string key, std::function<void(StoredRow)> done) {
  auto fill = [cache = cache_, owner = owner_, key, lease = FindCached(key).lease,
               done = std::move(done)](StoredRow row) {
    if (lease != 0 && row && *row) cache->Fill(owner, key, lease, **row);
    done(std::move(row));
  };
  GetInBackground(std::move(key), std::move(fill));
}

// What the engine has under a key does not change here: the first to write it here knows.
void RowBuffer::Keep(RowWrite&& write) const {
  const auto [at, first] = rows_.try_emplace(std::move(write.key));
  if (first) at->second.fresh = write.fresh;
  if (!first) bytes_ -= BufferedBytes(at->first, at->second.value);
  if (!write.value && at->second.fresh) {
    rows_.erase(at);
  } else {
    bytes_ += BufferedBytes(at->first, write.value);
    at->second.value = std::move(write.value);
  }
}

Status RowBuffer::HandOn() const {
  RowBatch batch;
  if (deferred_) deferred_(batch);
  if (bytes_ == 0 && batch.empty()) return {};
  const std::lock_guard lock(mutex_);
  ForgetSortedRows();
  slows_scans_ = false;
  for (RowWrite& row : batch) Keep(std::move(row));
  batch.clear();
  batch.reserve(rows_.size());
  for (auto& [key, row] : rows_) batch.push_back({key, std::move(row.value), row.fresh});
  constexpr std::size_t kKeptRoom = 256;  // rows
  rows_.clear();
  if (rows_.bucket_count() > kKeptRoom) rows_.rehash(0);
  bytes_ = 0;
  std::ranges::sort(batch, {}, &RowWrite::key);  // the engine finds each near the one before
  Status written = engine_->Write(std::move(batch));
  if (!written) {
    SOMETIMES(buffered_rows_refused);
    for (RowWrite& row : batch) Keep(std::move(row));
  }
  return written;
}

std::optional<RowBuffer::Value> RowBuffer::FindBuffered(std::string_view key) const {
  const std::lock_guard lock(mutex_);
  const auto found = rows_.find(key);
  if (found == rows_.end()) return std::nullopt;
  return std::optional<Value>(std::in_place, found->second.value);
}

Result<std::optional<std::string>> RowBuffer::Get(std::string_view key) const {
  if (auto buffered = FindBuffered(key)) return *std::move(buffered);
  return engine_->Get(key);
}

StoredRow RowBuffer::TryGet(std::string_view key) const {
  if (auto buffered = FindBuffered(key)) return *std::move(buffered);
  return engine_->TryGet(key);
}

// If the row is not buffered now, the engine holds its current or a later state from now on.
void RowBuffer::GetInBackground(std::string key, std::function<void(StoredRow)> done) {
  auto buffered = FindBuffered(key);
  if (!buffered) return engine_->GetInBackground(std::move(key), std::move(done));
  engine_->ReadInBackground(
      [row = *std::move(buffered), done = std::move(done)](const RowView&) { done(row); });
}

void RowBuffer::ReadInBackground(std::function<void(const RowView&)> job) {
  const Status handed_on = HandOn();
  if (handed_on) return engine_->ReadInBackground(std::move(job));
  engine_->ReadInBackground([why = handed_on.error(), job = std::move(job)](const RowView&) {
    job(*NewFailedView(why));
  });
}

// A batch that the engine refuses stays buffered, and a later call reports the error.
void RowBuffer::Compact(Done done) {
  const Status handed_on = HandOn();
  if (handed_on) return engine_->Compact(std::move(done));
  if (done) engine_->RunInBackground([handed_on, done = std::move(done)] { done(handed_on); });
}

std::unique_ptr<RowView> RowBuffer::View() const {
  if (Status handed_on = HandOn(); !handed_on) return NewFailedView(handed_on.error());
  return engine_->View();
}

// Handing on is paid once, whereas each of these views searches the whole buffer.
std::unique_ptr<RowView> RowBuffer::PrefixView(std::string_view prefix) {
  constexpr unsigned kMaxViewsPerWrite = 64;
  if (rows_.size() > kMaxSearchedRows || ++views_since_write_ > kMaxViewsPerWrite) return View();
  RowBatch copied;
  std::uint64_t bytes = 0;
  for (const auto& [key, row] : rows_) {
    if (!key.starts_with(prefix)) continue;
    bytes += BufferedBytes(key, row.value);
    if (bytes > kMaxCopiedBytes) return View();
    copied.push_back({key, row.value});
  }
  if (copied.empty()) return engine_->View();
  SortedRows changes = SortedRows(SortedRows::Deletes::kKeep).With(std::move(copied));
  return ViewOf(std::make_shared<const SortedRows>(std::move(changes)), engine_->View());
}

// Rows that are handed on meanwhile are in both the copy and the engine, with the same values.
// While nothing is written, views share one copy of all rows instead of searching them each time.
std::unique_ptr<RowView> RowBuffer::ConcurrentView(std::string_view prefix) const {
  constexpr unsigned kViewsBeforeSharing = 4;
  std::unique_lock lock(mutex_);
  std::shared_ptr<const SortedRows> changes = sorted_;
  const std::uint64_t generation = generation_;
  const bool shares = !changes && ++concurrent_views_ > kViewsBeforeSharing;
  RowBatch copied;
  if (!changes) {
    for (const auto& [key, row] : rows_) {
      if (shares || key.starts_with(prefix)) copied.push_back({key, row.value});
    }
    if (rows_.size() > kMaxSearchedRows) slows_scans_ = true;
  }
  lock.unlock();
  if (!changes) {
    changes = std::make_shared<const SortedRows>(
        SortedRows(SortedRows::Deletes::kKeep).With(std::move(copied)));
    if (changes->bytes() > kMaxCopiedBytes) slows_scans_ = true;
  }
  if (shares) {
    const std::lock_guard again(mutex_);
    if (generation == generation_) sorted_ = changes;
  }
  return ViewOf(std::move(changes), engine_->View());
}

void RowBuffer::ForgetSortedRows() const {
  sorted_.reset();
  concurrent_views_ = 0;
  ++generation_;
}

void RowBuffer::Flush(Done done) {
  if (Status handed_on = HandOn(); !handed_on) {
    return engine_->RunInBackground([handed_on, done = std::move(done)] { done(handed_on); });
  }
  engine_->Flush(std::move(done));
}

void RowBuffer::Checkpoint(SnapshotDone done) {
  if (Status handed_on = HandOn(); !handed_on) {
    return engine_->RunInBackground(
        [why = handed_on.error(), done = std::move(done)] { done(why); });
  }
  engine_->Checkpoint(std::move(done));
}

void RowBuffer::RunInBackground(std::function<void()> job) {
  engine_->RunInBackground(std::move(job));
}

std::uint64_t RowBuffer::ApproximateBytes() const {
  return engine_->ApproximateBytes() + bytes_;
}
std::uint64_t RowBuffer::UnflushedBytes() const {
  return engine_->UnflushedBytes() + bytes_;
}

}  // namespace decree::store

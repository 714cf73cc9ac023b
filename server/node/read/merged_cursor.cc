#include "server/node/read/merged_cursor.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "kv/api/shard_ranges.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "kv/state/own_keys_view.h"

namespace decree::node {

// Each member may refer to those above it.
struct MergedCursor::Source {
  const LocalShard* shard = nullptr;  // these two are null for the view of a snapshot
  LocalShard::Pin state;
  ShardTime time;
  WallMs first_expiry = 0;
  store::EmptyRanges empty_ranges;
  std::unique_ptr<store::RowView> view;
  std::optional<store::OwnKeysView> own_keys;
  std::optional<store::SkippingView> skipping;
  std::unique_ptr<store::RowCursor> cursor;
  std::string_view key;
  store::DataRow row;  // empty while it is deferred
  bool deferred = false;
};

MergedCursor::MergedCursor(const LocalShards& shards, const KeyRange& range, Extent extent,
                           Executor& clock)
    : keys_(RemainingKeys(range)),
      bounds_(keys_),
      order_{range.reverse},
      consistency_(range.consistency),
      now_(clock.Now()) {
  failed_ = !FindSources(shards, range);
  ChooseCaching(range.limit, extent, sources_.size());
  if (failed_ || bounds_.from >= bounds_.until) return;
  const auto opens = [&](const auto& source) { return Open(*source, range.limit); };
  failed_ = !std::ranges::all_of(sources_, opens) || !Align(range.limit, clock);
  for (const std::unique_ptr<Source>& source : sources_) {
    if (failed_) return;
    source->cursor->Seek(start());
    Push(*source);
  }
  CheckFirstRow();
}

MergedCursor::MergedCursor(std::shared_ptr<const PinnedViews> views, const ReadSnapshotId& snapshot,
                           const KeyRange& range, Extent extent)
    : keys_(RemainingKeys(range)),
      bounds_(keys_),
      order_{range.reverse},
      consistency_(Consistency::kStale),
      now_(),
      views_(std::move(views)) {
  const std::vector<ShardAtDepth> shards =
      NamesOneShard(range.prefix)
          ? std::vector<ShardAtDepth>{{snapshot.ranges.Locate(range.prefix)}}
          : snapshot.ranges.All();
  const auto view_of = [&](ShardAtDepth shard) {
    return FindView(views_.get(), snapshot, shard.id);
  };
  failed_ = !std::ranges::all_of(shards, view_of);
  ChooseCaching(range.limit, extent, shards.size());
  for (const ShardAtDepth shard : shards) {
    if (failed_ || bounds_.from >= bounds_.until) return;
    const PinnedView& pinned = *view_of(shard);
    Source& source = *sources_.emplace_back(std::make_unique<Source>());
    source.time = pinned.time;
    source.first_expiry = pinned.first_expiry;
    NewCursor(source, *pinned.view, pinned.has_foreign_rows ? &pinned.range : nullptr);
    source.cursor->Seek(start());
    Push(source);
  }
  CheckFirstRow();
}

MergedCursor::~MergedCursor() = default;

// A long scan must not evict what gets use. But each page of several shards begins again in the
// blocks where the last one has ended.
void MergedCursor::ChooseCaching(std::size_t rows, Extent extent, std::size_t shards) {
  fill_cache_ = extent == Extent::kPage && (rows <= store::kShortScanRows || shards > 1);
}

// While a split reaches this node's replicas, their ranges may overlap or leave a gap.
bool MergedCursor::FindSources(const LocalShards& shards, const KeyRange& range) {
  DECREE_CHECK(!range.shard);
  const bool has_tag = NamesOneShard(range.prefix);
  for (std::uint64_t hash = has_tag ? HashOfKey(range.prefix) : 0;;) {
    const LocalShard* shard = shards.Locate(hash);
    LocalShard::Pin state = shard != nullptr ? shard->Read() : nullptr;
    if (!state || !MayAnswer(*state, {})) return false;
    const ShardRange owned = shards.RangeOf(*state, hash);
    if (has_tag ? !owned.Contains(hash) : owned.first() != hash) return false;
    Source& source = *sources_.emplace_back(std::make_unique<Source>());
    source.shard = shard;
    source.state = std::move(state);
    if (has_tag || owned.last() == UINT64_MAX) return true;
    hash = owned.last() + 1;
  }
}

bool MergedCursor::MayAnswer(const ReadState& state, const ReadFootprint& read) const {
  return consistency_ == Consistency::kStale || state.MayAnswer(read, now_);
}

bool MergedCursor::Open(Source& source, std::size_t rows) const {
  for (int attempt = 1;; ++attempt) {
    NewCursor(source, rows);
    if (source.state->IsLatest()) return true;
    if (attempt == kDirectReadAttempts || !Repin(source)) return false;
  }
}

// Takes the shard's latest state. False: the replica has gone or split.
bool MergedCursor::Repin(Source& source) {
  const ShardRange owned = source.state->range;
  source.cursor.reset();
  source.view.reset();
  source.state = source.shard->Read();
  return source.state && source.state->range == owned;
}

// Opens the sources again whose shards have moved on, until none has. False: they keep moving.
bool MergedCursor::Align(std::size_t rows, Executor& clock) {
  if (consistency_ != Consistency::kLinearizable || sources_.size() == 1) return true;
  for (int attempt = 0; attempt < kAlignAttempts; ++attempt) {
    const Instant now = clock.Now();
    bool aligned = true;
    for (const std::unique_ptr<Source>& source : sources_) {
      if (source->shard->IsCurrent(*source->state, now)) continue;
      aligned = false;
      if (!Repin(*source) || !Open(*source, rows)) return false;
    }
    if (aligned) return true;
  }
  return false;
}

MergedCursor::Contents MergedCursor::contents() const {
  Contents contents;
  for (const std::unique_ptr<Source>& source : sources_) {
    const ReadState* state = source->state.get();
    if (state != nullptr) contents.emplace_back(state->rows, state->epoch, state->rows_version);
  }
  return contents;
}

void MergedCursor::NewCursor(Source& source, std::size_t rows) const {
  const ReadState& state = *source.state;
  source.empty_ranges = state.empty_ranges->CopyAhead(start(), order_.reverse, rows + 2);
  source.view = state.rows->UnpinnedView();
  source.time = state.time;
  source.first_expiry = state.first_expiry;
  NewCursor(source, *source.view, state.has_foreign_rows ? &state.range : nullptr);
}

// `own` is null if no row is foreign.
void MergedCursor::NewCursor(Source& source, const store::RowView& rows,
                             const ShardRange* own) const {
  const store::RowView* view = &rows;
  if (own != nullptr) view = &source.own_keys.emplace(*view, *own, 0);
  if (!source.empty_ranges.empty()) view = &source.skipping.emplace(*view, source.empty_ranges);
  source.cursor = view->NewPrefixCursor({.prefix = bounds_.prefix,
                                         .mode = store::ReadMode::kNonBlocking,
                                         .fill_cache = fill_cache_,
                                         .reverse = order_.reverse,
                                         .until = bounds_.until,
                                         .defers_values = true});
}

struct MergedCursor::Follows {
  ScanOrder order;
  bool operator()(const Source* a, const Source* b) const { return order.Less(b->key, a->key); }
};

// Does nothing if the source has no further row in the range.
void MergedCursor::Push(Source& source) {
  if (!source.cursor->Valid()) {
    failed_ = !source.cursor->status();
    return;
  }
  const std::string_view stored_key = source.cursor->key();
  if (order_.reverse ? stored_key < bounds_.from : stored_key >= bounds_.until) return;
  source.key = stored_key.substr(1);
  const std::string_view value = source.cursor->value();
  source.deferred = value.empty();
  const Result<store::DataRow> row =
      source.deferred ? store::DataRow{} : store::ParseDataValue(value);
  failed_ = !row;
  if (failed_) return;
  source.row = *row;
  heap_.push_back(&source);
  std::ranges::push_heap(heap_, Follows{order_});
}

// A large value stays on the disk unless only its row can tell whether it has expired.
void MergedCursor::CheckFirstRow() {
  if (!Valid()) return;
  constexpr std::size_t kBytesPerStep = 128;  // which take about as long to read as a step does
  const Source& first = *heap_.front();
  visited_bytes_ += kBytesPerStep + first.key.size() + first.row.value.size();
  if (!first.deferred) return CheckExpiry();
  const bool none_expired = first.first_expiry > first.time.now &&
                            (views_ || MayAnswer(*first.state, {.any_expiry = true}));
  if (!none_expired) LoadRow();
}

void MergedCursor::CheckExpiry() {
  const WallMs expiry = row().expires_at_ms;
  failed_ = expiry != 0 && !views_ && !MayAnswer(*heap_.front()->state, {.expires_at_ms = expiry});
}

bool MergedCursor::LoadRow() {
  DECREE_CHECK(Valid());
  Source& first = *heap_.front();
  if (!std::exchange(first.deferred, false)) return true;
  const Status loaded = first.cursor->LoadValue();
  const Result<store::DataRow> row =
      loaded ? store::ParseDataValue(first.cursor->value()) : loaded.error();
  failed_ = !row;
  if (failed_) return false;
  first.row = *row;
  visited_bytes_ += row->value.size();
  CheckExpiry();
  return !failed_;
}

void MergedCursor::Next() {
  DECREE_CHECK(Valid());
  std::ranges::pop_heap(heap_, Follows{order_});
  Source& source = *heap_.back();
  heap_.pop_back();
  source.cursor->Next();
  Push(source);
  CheckFirstRow();
}

std::string_view MergedCursor::key() const { return heap_.front()->key; }

const store::DataRow& MergedCursor::row() const { return heap_.front()->row; }

bool MergedCursor::expired() const {
  return store::HasExpired(row().expires_at_ms, heap_.front()->time.now);
}

WallMs MergedCursor::WallExpiry() const {
  return ToWallTime(row().expires_at_ms, heap_.front()->time.clock_offset_ms);
}

// Writes beyond the current row cannot change what was read, so they do not count.
bool MergedCursor::Finish() {
  if (failed_ || views_) return !failed_;
  txn::ScanRange covered = keys_;
  if (Valid() && order_.reverse) covered.start = key();
  if (Valid() && !order_.reverse) covered.end = std::string(key()) + '\0';
  for (const std::unique_ptr<Source>& source : sources_) {
    const ReadState& state = *source->state;
    if (source->shard->HasSplitSince(state) || !MayAnswer(state, {.range = &covered})) return false;
  }
  if (sources_.size() > 1) SOMETIMES(direct_scan_of_several_shards);
  for (const std::unique_ptr<Source>& source : sources_) {
    source->shard->CountDirect(*source->state, consistency_, keys_.prefix);
  }
  return true;
}

}  // namespace decree::node

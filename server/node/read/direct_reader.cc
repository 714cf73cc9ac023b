#include "server/node/read/direct_reader.h"

#include <algorithm>
#include <utility>

#include "kv/api/shard_ranges.h"
#include "kv/base/bug.h"
#include "kv/state/kv_reads.h"
#include "kv/state/kv_rows.h"

namespace decree::node {
namespace {

// What one page may pass, with omitted values and expired rows. It bounds the time of a call.
constexpr std::size_t kMaxVisitedBytes = std::size_t{256} << 20;
constexpr std::size_t kCountedBytesPerCursor = std::size_t{32} << 20;

struct PointRead {
  const LocalShard& shard;
  Consistency consistency;
  Instant now;
  LocalShard::Pin state = shard.Read();

  bool Owns(std::string_view key, std::uint64_t hash) const {
    return state->range.Contains(hash) || DECREE_BUG(DIRECT_READ_IGNORES_RANGE) ||
           (DECREE_BUG(CACHE_SURVIVES_SPLIT) && state->rows->FindCached(store::DataKey(key)).row);
  }

  // The row may be later than the state. It was then written during this read, and had not expired.
  std::optional<ReadResult> Run(std::string_view key, std::uint64_t hash, bool may_block) const {
    if (!state || !Owns(key, hash)) return std::nullopt;
    const bool strict = consistency != Consistency::kStale;
    if (strict && !state->MayAnswer({.key = key}, now)) return std::nullopt;
    const bool time_is_latest = state->IsLatest();
    const auto mode =
        may_block && state->leads ? store::ReadMode::kBlocking : store::ReadMode::kNonBlocking;
    store::StoredRow stored = state->rows->GetCached(store::DataKey(key), mode);
    if (!stored || shard.HasSplitSince(*state)) return std::nullopt;
    std::optional<std::string>& bytes = *stored;
    if (!bytes) return ReadResult();
    const Result<store::DataRow> row = store::ParseDataValue(*bytes);
    if (!row) return std::nullopt;
    const WallMs expiry = row->expires_at_ms;
    if (strict && expiry != 0 &&
        !(time_is_latest && state->MayAnswer({.expires_at_ms = expiry}, now)))
      return std::nullopt;
    if (store::HasExpired(expiry, state->time.now)) return ReadResult();
    bytes->erase(0, bytes->size() - row->value.size());
    return ReadResult{*std::move(bytes), row->version,
                      ToWallTime(expiry, state->time.clock_offset_ms)};
  }
};

struct LocatedKey {
  std::uint64_t hash;
  std::string_view key;
  std::optional<ReadResult>* result;
};

// The keys of one shard.
struct KeyGroup {
  const LocalShard& shard;
  std::span<const LocatedKey> keys;
  LocalShard::Pin state = nullptr;  // from which they were all read; null: none was
};

// Starts again if a write comes between two of the keys.
void ReadTogether(KeyGroup& group, Consistency consistency, Instant now) {
  for (int attempt = 0; attempt < kDirectReadAttempts; ++attempt) {
    PointRead read{group.shard, consistency, now};
    const auto succeeds = [&](const LocatedKey& one) {
      *one.result = read.Run(one.key, one.hash, false);
      return *one.result && (group.keys.size() == 1 || read.state->IsLatest());
    };
    if (std::ranges::all_of(group.keys, succeeds)) {
      group.state = std::move(read.state);
      return;
    }
    if (!read.state || read.state->IsLatest()) break;
  }
  group.state.reset();
  for (const LocatedKey& one : group.keys) one.result->reset();
}

// Reads the groups again whose shards have moved on, until none has. False: they keep moving.
bool AlignGroups(std::vector<KeyGroup>& groups, Executor& clock) {
  for (int attempt = 0; attempt < kAlignAttempts; ++attempt) {
    const Instant now = clock.Now();
    bool aligned = true;
    for (KeyGroup& group : groups) {
      if (!group.state) return false;
      if (group.shard.IsCurrent(*group.state, now)) continue;
      aligned = false;
      ReadTogether(group, Consistency::kLinearizable, now);
    }
    if (aligned) return true;
  }
  return false;
}

}  // namespace

DirectReader DirectReader::AsOf(const ReadSnapshotId& snapshot) const {
  DirectReader reader = *this;
  reader.snapshot_ = &snapshot;
  return reader;
}

std::shared_ptr<const PinnedViews> DirectReader::UseSnapshot() const {
  return snapshots_->Use(snapshot_->number, clock_.Now());
}

std::optional<ReadResult> DirectReader::GetPinned(const PinnedViews* views,
                                                  std::string_view key) const {
  const PinnedView* pinned = FindView(views, *snapshot_, snapshot_->ranges.Locate(key));
  if (pinned == nullptr) return std::nullopt;
  Result<ReadResult> row =
      store::ToReadResult(pinned->view->TryGet(store::DataKey(key)), pinned->time);
  if (row) return *std::move(row);
  return row.error() == Errc::kNotFound ? std::optional(ReadResult()) : std::nullopt;
}

MergedCursor DirectReader::NewCursor(const KeyRange& range, MergedCursor::Extent extent) const {
  if (snapshot_ == nullptr) return {shards_, range, extent, clock_};
  return {UseSnapshot(), *snapshot_, range, extent};
}

std::optional<ReadResult> DirectReader::Get(std::string_view key, Consistency consistency) const {
  if (snapshot_ != nullptr) return GetPinned(UseSnapshot().get(), key);
  const std::uint64_t hash = HashOfKey(key);
  const LocalShard* shard = shards_.Locate(hash);
  if (shard == nullptr) return std::nullopt;
  const PointRead read{*shard, consistency, clock_.Now()};
  std::optional<ReadResult> row = read.Run(key, hash, true);
  if (row) shard->CountDirect(*read.state, consistency, key);
  return row;
}

std::vector<std::optional<ReadResult>> DirectReader::GetMany(std::span<const std::string> keys,
                                                             Consistency consistency) const {
  std::vector<std::optional<ReadResult>> rows(keys.size());
  if (snapshot_ != nullptr) {
    const std::shared_ptr<const PinnedViews> views = UseSnapshot();
    for (std::size_t i = 0; i < keys.size(); ++i) rows[i] = GetPinned(views.get(), keys[i]);
    return rows;
  }
  if (shards_.roots() == 0) return rows;
  std::vector<LocatedKey> located;
  located.reserve(keys.size());
  for (std::size_t i = 0; i < keys.size(); ++i) {
    located.push_back({HashOfKey(keys[i]), keys[i], &rows[i]});
  }
  std::ranges::sort(located, {}, &LocatedKey::hash);
  const Instant now = clock_.Now();
  std::vector<KeyGroup> groups;
  // By the shard's range, since Locate may change its guess between two keys.
  for (auto first = located.begin(), end = first; first != located.end(); first = end) {
    const LocalShard& shard = *shards_.Locate(first->hash);
    const LocalShard::Pin state = shard.Read();
    ++end;
    if (!state || !state->range.Contains(first->hash)) continue;
    const ShardRange owned = shards_.RangeOf(*state, first->hash);
    while (end != located.end() && owned.Contains(end->hash)) ++end;
    // The replica has appeared only after an earlier key of its shard was passed over.
    if (first != located.begin() && owned.Contains(first[-1].hash)) continue;
    groups.push_back({shard, {first, end}});
    ReadTogether(groups.back(), consistency, now);
  }
  if (consistency == Consistency::kLinearizable) {
    const bool all_read =
        std::ranges::all_of(rows, [](const auto& row) { return row.has_value(); });
    if (!all_read || (groups.size() > 1 && !AlignGroups(groups, clock_))) {
      return std::vector<std::optional<ReadResult>>(keys.size());
    }
  }
  for (const KeyGroup& group : groups) {
    if (!group.state) continue;
    for (const LocatedKey& one : group.keys) {
      group.shard.CountDirect(*group.state, consistency, one.key);
    }
  }
  return rows;
}

std::optional<bool> DirectReader::Scan(KeyRange range, const RowVisitor& visit) const {
  NarrowToTag(range);
  MergedCursor cursor = NewCursor(range, MergedCursor::Extent::kPage);
  std::size_t rows = 0;
  std::size_t bytes = 0;
  for (; cursor.Valid(); cursor.Next()) {
    if (cursor.visited_bytes() > kMaxVisitedBytes) {
      if (rows == 0) return std::nullopt;
      break;
    }
    if (cursor.expired()) continue;
    if (rows == range.limit || !cursor.LoadRow()) break;
    const std::string_view value = range.keys_only ? std::string_view() : cursor.row().value;
    bytes += cursor.key().size() + value.size();
    if (bytes > range.max_bytes && rows > 0) break;
    visit({cursor.key(), value, cursor.row().version, cursor.WallExpiry()});
    ++rows;
  }
  return cursor.Finish() ? std::optional(!cursor.Valid()) : std::nullopt;
}

// In pages, so that no replica stays pinned for long. They show one instant if no row is written.
std::optional<std::uint64_t> DirectReader::Count(KeyRange range) const {
  NarrowToTag(range);
  std::optional<MergedCursor::Contents> counted;
  for (std::uint64_t count = 0;;) {
    MergedCursor cursor = NewCursor(range, MergedCursor::Extent::kWholeRange);
    if (counted && *counted != cursor.contents()) return std::nullopt;
    for (; cursor.Valid(); cursor.Next()) {
      count += cursor.expired() ? 0 : 1;
      if (cursor.visited_bytes() > kCountedBytesPerCursor) break;
    }
    if (!cursor.Finish()) return std::nullopt;
    if (!cursor.Valid()) return count;
    range.after = cursor.key();
    if (snapshot_ == nullptr && range.consistency == Consistency::kLinearizable) {
      counted = cursor.contents();
    }
  }
}

}  // namespace decree::node

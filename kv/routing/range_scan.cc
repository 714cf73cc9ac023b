#include "kv/routing/range_scan.h"

#include <algorithm>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/frame.h"
#include "kv/base/mark.h"
#include "kv/routing/next_server.h"
#include "kv/routing/read_snapshots.h"

namespace decree {
namespace {

// Equal for shards with the same voters, and never a node's id. A collision only costs a retry.
std::uint64_t VotersKey(const ShardEntry& entry) {
  std::uint64_t key = 0;
  for (const ReplicaPlace& place : entry.replicas) {
    if (place.voter) key += Hash64(Encode(place.node));
  }
  return key | (std::uint64_t{1} << 63);
}

}  // namespace

RangeScan::RangeScan(OperationRunner& runner, const Operation& scan)
    : CompositeOperation(runner, scan.timeout),
      range_(scan.range),
      snapshot_(scan.snapshot),
      count_only_(scan.kind == OperationKind::kCount),
      with_parts_(scan.with_parts),
      began_(runner.executor().Now()),
      timeout_(scan.timeout),
      retry_(scan.retry) {
  DECREE_CHECK(count_only_ || scan.kind == OperationKind::kScanRange);
}

const ShardRanges& RangeScan::ranges() const {
  return snapshot_ ? snapshot_->ranges : *table().ranges();
}

void RangeScan::Begin() {
  const std::uint32_t roots = ranges().roots();
  KeyRange range = *range_;
  if (range.shard && range.shard->value >= roots) {
    return FinishLater({Errc::kNotFound, "shard " + ToString(*range.shard) + " does not exist"});
  }
  if (snapshot_) {
    const Status inside = FitToSnapshot(*snapshot_, range);
    DECREE_CHECK(inside.has_value());
  }
  // The snapshot of a tag has a view of that tag's shard only.
  if (snapshot_ && range.shard && NamesOneShard(range.prefix)) {
    if (*range.shard != ShardOf(range.prefix, roots)) range.start = range.end = range.prefix;
    range.shard.reset();
  }
  NarrowToTag(range);
  if (count_only_) {
    range.limit = kMaxScanRows;
    // The number is the same in both directions.
    if (range.reverse) {
      range.end = ScanOrder{true}.Later(range.end, range.after);
      range.after.clear();
    }
    range.reverse = false;
  }
  keys_ = std::make_unique<KeyScan>(std::move(range), roots, count_only_);
  keys_->finished() ? FinishLater(Errc::kOk) : Continue();
}

void RangeScan::OnEnd(OperationResult& result) {
  if (!keys_) return;
  result.count = keys_->count();
  result.sum = keys_->sum();
  result.parts = std::move(parts_);
  if (with_parts_) result.ranges = table().ranges();
  if (result.code == Errc::kOk) result.scan = keys_->TakeResult();
}

void RangeScan::Continue() {
  keys_->Follow(ranges());
  while (auto next = keys_->Next([this](ShardId shard) { return RouteOf(shard); })) {
    if (with_parts_ && table().HasReached(kFormatLevel8)) {
      next->extras->stamps->wanted = true;
      next->depths.resize(next->shards.size());
    }
    ShardRequestPtr part = MakeRequest(*next);
    const auto send = [&](OperationCallback done) {
      return runner().caller().Send(std::move(part), std::move(done));
    };
    StartPart(send, [this, request = *std::move(next)](OperationResult&& result) {
      OnPages(request, std::move(result));
    });
  }
  if (keys_->finished()) Finish(std::move(served_));
}

// A confirmation is a count too, but it has only the time of the read that it confirms.
bool RangeScan::TimesEachRequest() const {
  return range_->page_time == PageTime::kUnlimited || (count_only_ && !range_->confirm);
}

KeyScan::Haste RangeScan::HasteNow() const {
  const Duration allowed = timeout_ / (range_->page_time == PageTime::kHalf ? 2 : 8);
  const Duration spent = runner().executor().Now() - began_;
  if (count_only_ || TimesEachRequest() || spent < allowed) return KeyScan::Haste::kNone;
  return spent < allowed + allowed / 2 ? KeyScan::Haste::kNoMoreRows : KeyScan::Haste::kEndNow;
}

// Without a leader to go to, shards with the same voters travel together: whichever of them gets
// the request can serve a stale read of all, or name their leaders.
std::optional<std::uint64_t> RangeScan::RouteOf(ShardId shard) const {
  if (snapshot_) return snapshot_->ViewOf(shard).holder.value;
  const ShardEntry* entry = table().EntryOf(shard);
  if (entry == nullptr) return std::nullopt;
  const NodeId local = runner().caller().courier().LocalReplica(shard, range_->consistency);
  if (local) return local.value;
  const NodeId leader = table().LeaderOf(shard).node;
  if (leader && range_->consistency != Consistency::kStale) return leader.value;
  return VotersKey(*entry);
}

ShardRequestPtr RangeScan::MakeRequest(const ScanShardsRequest& request) const {
  const Duration timeout = TimesEachRequest() ? timeout_ : TimeLeft();
  ShardRequestPtr scan = MakeScanShardsRequest(request, timeout, retry_);
  if (!snapshot_) return scan;
  return AsOf(*snapshot_, request.shards.front().shard, std::move(scan));
}

void RangeScan::OnPages(const ScanShardsRequest& request, OperationResult&& result) {
  if (result.code == Errc::kStaleMap) {
    SOMETIMES(scan_follows_a_split);
    keys_->Retry(request);
    return Continue();
  }
  if (result.code != Errc::kOk) {
    result.shard = result.last_shard = request.shards.front().shard;
    return Finish(std::move(result));
  }
  NoteServers(request, result);
  if (with_parts_) NoteParts(request, result.scan_shards);
  keys_->Hurry(HasteNow());
  const Status taken = keys_->Take(request, std::move(result.scan_shards));
  taken ? Continue() : Finish(FailedOperation(taken.error()));
}

void RangeScan::NoteParts(const ScanShardsRequest& request, const ScanShardsResult& result) {
  const std::vector<ReadStamp>& stamps = result.totals->stamps;
  for (std::size_t i = 0; i < std::min(result.pages.size(), request.shards.size()); ++i) {
    if (result.pages[i].code != Errc::kOk) continue;
    parts_.push_back({{request.shards[i].shard, request.DepthAt(i)},
                      i < stamps.size() ? std::optional(stamps[i]) : std::nullopt});
  }
}

// The Caller learns only about a request's first shard.
void RangeScan::NoteServers(const ScanShardsRequest& request, const OperationResult& result) {
  const std::vector<ShardPage>& pages = result.scan_shards.pages;
  const bool by_leader = request.consistency != Consistency::kStale;
  const Instant now = runner().executor().Now();
  Courier& courier = runner().caller().courier();
  for (std::size_t i = 0; i < std::min(pages.size(), request.shards.size()); ++i) {
    const ShardId id = request.shards[i].shard;
    LeaderHint& leader = table().LeaderOf(id);
    if (pages[i].code == Errc::kStaleMap) table().fetcher().FetchInBackground();
    if (pages[i].code == Errc::kNotLeader || pages[i].code == Errc::kStaleMap) {
      if (by_leader) leader.node = pages[i].leader;
    } else if (pages[i].code == Errc::kOk) {
      if (by_leader && i > 0) courier.OnRead(id);
      if (by_leader && result.node != courier.LocalReplica(id, request.consistency)) {
        leader.node = NextServer(courier, result.node, pages[i].leader);
        if (leader.node == result.node) leader.read_at = now;
      }
      served_.shard = std::min(served_.shard.value_or(id), id);
      served_.last_shard = std::max(served_.last_shard, id);
      served_.epoch = std::max(served_.epoch, pages[i].epoch);
      served_.node = result.node;
    }
  }
}

}  // namespace decree

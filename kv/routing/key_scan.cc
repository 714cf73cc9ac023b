#include "kv/routing/key_scan.h"

#include <algorithm>
#include <cmath>

#include "kv/api/limits.h"
#include "kv/api/read_bound.h"
#include "kv/api/shard_map.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"

namespace decree {
namespace {

// After so many, a shard gets a request of its own, which is retried until it is read or fails.
constexpr unsigned kMaxGroupFailures = 2;

auto ByKey(ScanOrder order) {
  return [order](const ScanRow& a, const ScanRow& b) { return order.Less(a.key, b.key); };
}

// The least key above `key`.
std::string KeyAbove(const std::string& key) { return key + '\0'; }

std::string FirstPosition(const KeyRange& range) {
  const bool restarts = DECREE_BUG(REVERSE_SCAN_IGNORES_AFTER) && !range.end.empty();
  if (range.reverse) return restarts ? range.end : ScanOrder{true}.Later(range.end, range.after);
  return std::max(range.start, range.after.empty() ? "" : KeyAbove(range.after));
}

// Shards share the rows evenly, more or less; those that turn out to have more of the first ones
// are asked again. A share is close to Poisson distributed, so two standard deviations cover most.
// One more row rounds up.
std::uint32_t RowsToRequest(double expected, std::uint32_t limit) {
  return static_cast<std::uint32_t>(std::min(limit + 1.0, expected + 2 * std::sqrt(expected) + 1));
}

}  // namespace

Status CheckLimits(const KeyRange& range) {
  ScanRequest shard;
  shard.prefix = range.prefix;
  shard.after = range.after;
  if (Status limits = CheckLimits(shard); !limits) return limits;
  for (const std::string* bound : {&range.start, &range.end}) {
    if (bound->size() > kMaxKeyBytes) {
      return Error(Errc::kTooLarge, "start and end must be at most " +
                                        std::to_string(kMaxKeyBytes) + " bytes, got " +
                                        std::to_string(bound->size()));
    }
  }
  if (range.limit >= 1 && range.limit <= kMaxScanRows) return {};
  return Error(Errc::kInvalidArgument, "the scan limit must be from 1 to " +
                                           std::to_string(kMaxScanRows) + ", got " +
                                           std::to_string(range.limit));
}

KeyScan::KeyScan(KeyRange range, std::uint32_t shards, bool count_only)
    : range_(std::move(range)),
      order_{range_.reverse},
      count_only_(count_only),
      start_(FirstPosition(range_)),
      limit_(range_.limit),
      cut_(range_.reverse ? range_.start : range_.end) {
  if (range_.confirm) {
    DECREE_CHECK(count_only_);
    for (const auto& [shard, read] : *range_.confirm) {
      unfinished_.push_back(shard.id);
      shards_.emplace(shard.id.value,
                      Shard{.id = shard.id, .depth = shard.depth, .confirm = &read});
    }
    StartRoundIfIdle();
    return;
  }
  if (range_.shard || NamesOneShard(range_.prefix)) {
    unfinished_.push_back(range_.shard.value_or(ShardOf(range_.prefix, shards)));
  } else {
    for (std::uint32_t i = 0; i < shards; ++i) unfinished_.push_back(ShardId{i});
  }
  const double share = range_.limit / static_cast<double>(unfinished_.size());
  shards_.reserve(unfinished_.size());
  for (const ShardId id : unfinished_) shards_.emplace(id.value, Shard{id, {}, share});
  StartRoundIfIdle();
}

void KeyScan::Follow(const ShardRanges& ranges) {
  if (ranges.splits() == 0) return;
  const bool has_tag = !range_.shard && NamesOneShard(range_.prefix);
  for (const ShardId id : std::exchange(waiting_, {})) {
    if (ranges.DepthOf(id) <= Find(id).depth) {
      waiting_.push_back(id);
      continue;
    }
    const Shard former = Find(id);
    std::vector<ShardAtDepth> parts = ranges.Within({id, former.depth});
    std::erase_if(parts, [&](ShardAtDepth part) {
      if (DECREE_BUG(SCAN_FORGETS_THE_CHILD)) return part.id != id;
      if (std::ranges::count(range_.except, part.id) != 0) return true;
      return has_tag && part.id != ranges.Locate(range_.prefix);
    });
    for (const ShardAtDepth part : parts) {
      const double share = former.expected_rows / static_cast<double>(parts.size());
      shards_[part.id.value] = {part.id, former.start, share, 0, part.depth, former.confirm};
      waiting_.push_back(part.id);
    }
    DECREE_CHECK(!parts.empty());
    round_shards_ += parts.size() - 1;
  }
}

// Only a whole round sets the cut. Before that, nearly every shard would seem to need more rows.
void KeyScan::StartRoundIfIdle() {
  if (!waiting_.empty() || under_way_ > 0) return;
  // The page of one shard shows one instant only if it comes from one read. That read may end early
  // at expired rows. A list of keys goes on, because its callers expect whole pages.
  const bool one_read = (shards_.size() == 1 || NamesOneShard(range_.prefix)) && !range_.shard &&
                        !range_.keys_only && range_.page_time != PageTime::kUnlimited;
  if ((haste_ != Haste::kNone || one_read) && !rows_.empty()) Shorten();
  for (const ShardId id : std::exchange(unfinished_, {})) {
    if (BeforeCut(StartOf(Find(id)))) waiting_.push_back(id);
  }
  round_shards_ = waiting_.size();
}

// Shards advance unevenly, so ending at once would drop most of the rows that were read.
void KeyScan::Shorten() {
  std::string passed = cut_;  // by all shards
  for (const ShardId id : unfinished_) {
    const std::string& start = StartOf(Find(id));
    if (order_.Precedes(start, passed)) passed = start;
  }
  if (passed == cut_) return;  // the page is finished
  while (haste_ == Haste::kEndNow && rows_.size() > 1 &&
         !order_.KeyPrecedes(rows_.front().key, passed)) {
    DropLast();
  }
  limit_ = static_cast<std::uint32_t>(rows_.size());
  const std::string& last = rows_.front().key;
  cut_ = order_.reverse ? last : KeyAbove(last);
  cut_short_ = true;
}

std::vector<ShardId> KeyScan::TakeGroup(const Route& route) {
  const auto route_of = [&](ShardId id) {
    return Find(id).failures < kMaxGroupFailures ? route(id) : std::nullopt;
  };
  std::vector<ShardId> group{waiting_.front()};
  waiting_.pop_front();
  const std::optional<std::uint64_t> shared = route_of(group.front());
  if (!shared) return group;
  std::deque<ShardId> others;
  for (const ShardId id : waiting_) {
    if (group.size() < kMaxScanShards && route_of(id) == shared) {
      group.push_back(id);
    } else {
      others.push_back(id);
    }
  }
  waiting_ = std::move(others);
  return group;
}

std::optional<ScanShardsRequest> KeyScan::Next(const Route& route) {
  if (waiting_.empty() || under_way_ == kScanPagesAtOnce) return std::nullopt;
  ++under_way_;
  ScanShardsRequest request;
  double total_rows = 0;
  double most_rows = 0;
  for (const ShardId id : TakeGroup(route)) {
    const Shard& shard = Find(id);
    request.shards.push_back({id, shard.start});
    if (shard.depth != 0) request.depths.resize(request.shards.size() - 1);
    if (shard.depth != 0 || !request.depths.empty()) request.depths.push_back(shard.depth);
    if (shard.confirm != nullptr) request.extras->stamps->confirm.push_back(*shard.confirm);
    total_rows += shard.expected_rows;
    most_rows = std::max(most_rows, shard.expected_rows);
  }
  request.prefix = range_.prefix;
  request.start = order_.reverse ? cut_ : start_;
  request.end = order_.reverse ? start_ : cut_;
  request.max_rows = RowsToRequest(total_rows, limit_);
  request.max_rows_per_shard = RowsToRequest(most_rows, limit_);
  const std::size_t bytes = std::min(range_.max_bytes, kMaxScanBytes);
  request.max_bytes = std::max<std::size_t>(1, bytes * request.shards.size() / round_shards_);
  request.keys_only = range_.keys_only;
  request.consistency = AtOneShard(range_.consistency);
  request.reverse = order_.reverse;
  request.count_only = count_only_;
  request.extras->with_sum = range_.with_sum;
  if (range_.with_sum || range_.confirm) request.depths.resize(request.shards.size());
  return request;
}

Status KeyScan::Take(const ScanShardsRequest& request, ScanShardsResult result) {
  DECREE_CHECK(under_way_ > 0);
  --under_way_;
  const ShardId first = request.shards.front().shard;
  if (result.pages.size() != request.shards.size()) {
    return Error(Errc::kCorruption, "the response to a scan of shard " + ToString(first) +
                                        " has the wrong number of pages");
  }
  result.UnpackExpiries();
  sum_.Add(result.totals->sum);
  bool progress = false;
  for (std::size_t i = 0; i < result.pages.size(); ++i) {
    ShardPage& page = result.pages[i];
    Shard& shard = Find(request.shards[i].shard);
    if (page.code != Errc::kOk) {
      ++shard.failures;
      waiting_.push_back(shard.id);
      continue;
    }
    // The cut may have passed a shard while it waited for another try.
    progress = progress || !page.next ||
               order_.Later(StartOf(shard), *page.next) != StartOf(shard) || !BeforeCut(*page.next);
    TakePage(shard, std::move(page));
  }
  if (!progress) {
    return Error(Errc::kCorruption,
                 "shard " + ToString(first) + " returned a scan page that makes no progress");
  }
  StartRoundIfIdle();
  return {};
}

void KeyScan::TakePage(Shard& shard, ShardPage page) {
  for (ScanRow& row : page.rows) {
    if (!order_.KeyPrecedes(row.key, cut_)) break;
    Keep(std::move(row));
  }
  count_ = (DECREE_BUG(COUNT_KEEPS_LAST_PAGE) ? 0 : count_) + page.count;
  if (!page.next) return;
  shard.start = *std::move(page.next);
  shard.expected_rows = 2.0 * RowsToRequest(shard.expected_rows, limit_);
  shard.failures = 0;
  unfinished_.push_back(shard.id);
}

void KeyScan::Retry(const ScanShardsRequest& request) {
  DECREE_CHECK(under_way_ > 0);
  --under_way_;
  for (const ShardPosition& position : request.shards) waiting_.push_back(position.shard);
}

void KeyScan::Keep(ScanRow row) {
  if (range_.keys_only) row.value.clear();
  bytes_ += ScanBytes(row);
  rows_.push_back(std::move(row));
  std::push_heap(rows_.begin(), rows_.end(), ByKey(order_));
  while (rows_.size() > limit_ || (bytes_ > range_.max_bytes && rows_.size() > 1)) {
    DropLast();
  }
}

void KeyScan::DropLast() {
  std::pop_heap(rows_.begin(), rows_.end(), ByKey(order_));
  bytes_ -= ScanBytes(rows_.back());
  cut_ = order_.PositionOf(std::move(rows_.back().key));
  cut_short_ = true;
  rows_.pop_back();
}

ScanResult KeyScan::TakeResult() {
  std::sort_heap(rows_.begin(), rows_.end(), ByKey(order_));
  return {std::move(rows_), !cut_short_};
}

Operation ToOperation(KeyRange range, Duration timeout, OperationKind kind) {
  Operation operation;
  operation.kind = kind;
  operation.consistency = range.consistency;
  operation.range = std::make_shared<const KeyRange>(std::move(range));
  operation.timeout = timeout;
  return operation;
}

bool NamesOneShard(const std::string& prefix) { return HashedPart(prefix).size() < prefix.size(); }

void NarrowToTag(KeyRange& range) {
  if (range.shard || NamesOneShard(range.prefix)) return;
  std::string common(range.start.begin(), std::ranges::mismatch(range.start, range.end).in1);
  if (common.starts_with(range.prefix) && NamesOneShard(common)) range.prefix = std::move(common);
}

txn::ScanRange RemainingKeys(const KeyRange& range) {
  txn::ScanRange keys{range.prefix, range.start, range.end};
  (range.reverse ? keys.end : keys.start) = FirstPosition(range);
  return keys;
}

txn::RangeCheck CoveredPart(KeyRange range, const std::string& last) {
  DECREE_CHECK(!range.shard);
  NarrowToTag(range);
  txn::RangeCheck check{.range = RemainingKeys(range)};
  if (NamesOneShard(range.prefix)) {
    check.span.first = check.span.last = txn::BucketOf(range.prefix);
  }
  if (!last.empty() && range.reverse) check.range.start = last;
  if (!last.empty() && !range.reverse) check.range.end = KeyAbove(last);
  return check;
}

txn::RangeCheck CoverPage(const KeyRange& range, ScanResult& page) {
  DECREE_CHECK(page.complete || !page.rows.empty());
  page.complete = page.complete && page.rows.size() < range.limit;
  txn::RangeCheck check = CoveredPart(range, page.complete ? "" : page.rows.back().key);
  txn::RangeDigest digest;
  for (const ScanRow& row : page.rows) digest.Add(row.key, row.version);
  check.digests = digest.Take();
  return check;
}

}  // namespace decree

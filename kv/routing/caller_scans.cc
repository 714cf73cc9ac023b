// A scan of all shards. KeyScan says what to request; each request is an operation of our own,
// routed and retried by its first shard. The scan needs no alarm: its requests share its deadline,
// and the one that fails knows the reason. Those of a count each have the whole timeout.
#include <algorithm>
#include <utility>

#include "kv/base/frame.h"
#include "kv/base/mark.h"
#include "kv/routing/caller_impl.h"

namespace decree {
namespace {

// How long to scan shard by shard after meeting a node of release 0.1.0.
constexpr Duration kPerShardScansFor = 60s;

constexpr char kNoReverseScans[] =
    "a node runs release 0.1.0, which cannot scan in reverse: upgrade all nodes";

// Release 0.1.0 refuses the method as unknown, or as forbidden for a token with a prefix.
bool MayBeUnknownMethod(Errc code) {
  return code == Errc::kInvalidArgument || code == Errc::kUnauthorized;
}

// Equal for shards with the same voters, and never a node's id. A collision only costs a retry.
std::uint64_t VotersKey(const ShardEntry& entry) {
  std::uint64_t key = 0;
  for (const ReplicaPlace& place : entry.replicas) {
    if (place.voter) key += Hash64(Encode(place.node));
  }
  return key | (std::uint64_t{1} << 63);
}

}  // namespace

void Caller::Impl::StartScan(CallerOp& op) {
  op.phase = CallerPhase::kScanning;
  op.alarm.Cancel();
  if (const auto root = op.operation.range->shard; root && root->value >= ranges->roots()) {
    return Refuse(op, Errc::kNotFound, "shard " + ToString(*root) + " does not exist");
  }
  const bool count_only = op.operation.kind == OperationKind::kCount;
  KeyRange range = *op.operation.range;
  if (count_only) {
    range.limit = kMaxScanRows;
    // Release 0.1.0 scans forward only, and the number is the same.
    if (range.reverse) {
      range.end = ScanOrder{true}.Later(range.end, range.after);
      range.after.clear();
    }
    range.reverse = false;
  }
  const bool per_shard = !range.reverse && executor.Now() < per_shard_scans_until;
  op.scan = std::make_unique<CallerScan>(std::move(range), ranges->roots(), count_only);
  op.scan->per_shard = per_shard;
  if (!op.scan->keys.finished()) return ContinueScan(op);
  executor.Post([weak = weak_from_this(), id = op.id] {  // no callback runs inside Start
    const auto self = weak.lock();
    if (CallerOp* empty = self ? self->Find(id) : nullptr) self->ContinueScan(*empty);
  });
}

// Without a leader to go to, shards with the same voters travel together: whichever of them gets
// the request can serve a stale read of all, or name their leaders.
std::optional<std::uint64_t> Caller::Impl::ScanRoute(const CallerOp& op, ShardId shard) {
  const ShardEntry* entry = EntryOf(shard);
  if (op.scan->per_shard || entry == nullptr) return std::nullopt;
  const NodeId leader = shards[shard].leader;
  if (leader && op.operation.range->consistency != Consistency::kStale) return leader.value;
  return VotersKey(*entry);
}

void Caller::Impl::ContinueScan(CallerOp& op) {
  CallerScan& scan = *op.scan;
  scan.keys.Follow(*ranges);
  while (auto next = scan.keys.Next([&](ShardId shard) { return ScanRoute(op, shard); })) {
    const auto request = std::make_shared<const ScanShardsRequest>(*std::move(next));
    Operation part;
    part.kind = scan.per_shard ? OperationKind::kScan : OperationKind::kScanShards;
    if (scan.per_shard) part.scan = ToScanRequest(*request);
    part.scan_shards = request;
    part.shard = request->shards.front().shard;
    part.depth = request->DepthAt(0);
    part.consistency = request->consistency;
    part.timeout = std::max<Duration>(op.deadline - executor.Now(), 1ms);
    if (request->count_only) part.timeout = op.operation.timeout;
    part.retry = op.operation.retry;
    auto done = [weak = weak_from_this(), id = op.id, request,
                 kind = part.kind](OperationResult&& result) {
      if (const auto self = weak.lock()) self->OnScanPart(id, kind, *request, std::move(result));
    };
    std::erase_if(scan.parts, [this](std::uint64_t id) { return !ops.contains(id); });
    scan.parts.push_back(Start(std::move(part), std::move(done)));
  }
  if (!scan.keys.finished()) return;
  OperationResult result = std::move(scan.result);
  result.scan = scan.keys.TakeResult();
  Finish(op, std::move(result));
}

void Caller::Impl::OnScanPart(std::uint64_t id, OperationKind kind,
                              const ScanShardsRequest& request, OperationResult result) {
  CallerOp* op = Find(id);
  if (op == nullptr || closed) return;  // ended meanwhile, or about to
  CallerScan& scan = *op->scan;
  const ShardId first = request.shards.front().shard;
  if (kind == OperationKind::kScanShards && MayBeUnknownMethod(result.code)) {
    scan.per_shard = scan.refused = true;
    scan.keys.Retry(request);
    return ContinueScan(*op);
  }
  if (result.code == Errc::kStaleMap) {
    SOMETIMES(scan_follows_a_split);
    scan.keys.Retry(request);
    return ContinueScan(*op);
  }
  if (result.code != Errc::kOk) {
    result.shard = first;
    result.last_shard = first;
    return Finish(*op, std::move(result));
  }
  if (kind == OperationKind::kScan) {
    // Only now is it certain that the method was refused, and not the range or the token.
    if (scan.refused) per_shard_scans_until = executor.Now() + kPerShardScansFor;
    if (request.reverse) return Fail(*op, Error(Errc::kImpossible, kNoReverseScans));
    result.scan_shards = ToScanShardsResult(request, std::move(result.scan));
    result.scan_shards.pages.front().epoch = result.epoch;
  }
  NoteScanPages(scan, request, result);
  if (const Status taken = scan.keys.Take(request, std::move(result.scan_shards)); !taken) {
    return Fail(*op, taken.error());
  }
  ContinueScan(*op);
}

// Records who served each shard, for routing and for the scan's result.
void Caller::Impl::NoteScanPages(CallerScan& scan, const ScanShardsRequest& request,
                                 const OperationResult& result) {
  const std::vector<ShardPage>& pages = result.scan_shards.pages;
  const bool by_leader = request.consistency != Consistency::kStale;
  const Instant now = executor.Now();
  OperationResult& whole = scan.result;
  for (std::size_t i = 0; i < std::min(pages.size(), request.shards.size()); ++i) {
    const ShardId id = request.shards[i].shard;
    CallerShard& shard = shards[id];
    if (pages[i].code == Errc::kStaleMap) fetcher->FetchInBackground();
    if (pages[i].code == Errc::kNotLeader || pages[i].code == Errc::kStaleMap) {
      if (by_leader) shard.leader = pages[i].leader;
    } else if (pages[i].code == Errc::kOk) {
      if (by_leader) shard.leader = result.node;
      if (by_leader) shard.read_at = now;
      whole.shard = std::min(whole.shard.value_or(id), id);
      whole.last_shard = std::max(whole.last_shard, id);
      whole.epoch = std::max(whole.epoch, pages[i].epoch);
      whole.node = result.node;
    }
  }
}

}  // namespace decree

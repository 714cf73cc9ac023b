#include "kv/routing/routing_table.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree {

RoutingTable::RoutingTable(Executor& executor, Courier& courier, const CallerOptions& options)
    : executor_(executor),
      courier_(courier),
      fetcher_(std::make_shared<MapFetcher>(
          executor, courier, options,
          [this](std::shared_ptr<const ShardMap> map) { Adopt(std::move(map)); })) {}

void RoutingTable::OfferMap(std::shared_ptr<const ShardMap> map) {
  if (Adopt(std::move(map))) fetcher_->Succeed();
}

bool RoutingTable::Adopt(std::shared_ptr<const ShardMap> newer) {
  if (!newer || !std::has_single_bit(newer->shards.size())) return false;
  if (map_ && newer->version < map_->version) SOMETIMES(caller_older_map_ignored);
  if (map_ && newer->version <= map_->version) return false;
  if (map_ && map_->cluster && newer->cluster && map_->cluster != newer->cluster) return false;
  SOMETIMES(caller_map_replaced);
  map_ = std::move(newer);
  UpdateRanges();
  return true;
}

// The fetcher looks at deadlines only between its attempts, so the waiter needs a timer too.
void RoutingTable::AwaitFirstMap(Instant deadline, std::function<void(const Status&)> done) {
  DECREE_CHECK(!map_);
  struct Waiter {
    std::function<void(const Status&)> done;
    Timer timer;
  };
  const auto waiter = std::make_shared<Waiter>();
  waiter->done = std::move(done);
  waiter->timer.Set(executor_, deadline, [this, &pending = waiter->done] {
    std::exchange(pending, nullptr)(MapError());
  });
  fetcher_->Fetch(deadline, scope_.Guard([this, waiter](Errc code) {
    waiter->timer.Cancel();
    if (!waiter->done) return;
    if (code == Errc::kCancelled) return waiter->done(Error(code, "the client is closing"));
    waiter->done(map_ ? Status() : MapError());
  }));
}

Error RoutingTable::MapError() const {
  const Errc code = fetcher_->last_code();
  const std::string& cause = fetcher_->last_error();
  if (cause.empty()) return {code, "timed out waiting for the shard map"};
  return {code, code == Errc::kUnavailable ? "cannot fetch the shard map: " + cause : cause};
}

// A child starts on its parent's nodes, so no request has to wait for the map.
const ShardEntry* RoutingTable::EntryOf(ShardId shard) const {
  if (!map_) return nullptr;
  while (map_->Find(shard) == nullptr && ranges_->Contains(shard)) shard = ParentOf(shard);
  return map_->Find(shard);
}

void RoutingTable::LearnSplit(ShardAtDepth shard, Epoch epoch) {
  if (!ranges_ || ranges_->DepthOf(shard.id) >= shard.depth) return;
  ShardRanges more = *ranges_;
  if (!more.Learn(shard)) return;
  heard_splits_.push_back({shard, epoch});
  ranges_ = std::make_shared<const ShardRanges>(more);
  // The twin beside the parent's leader campaigns first.
  const ShardId child{shard.id.value % (1U << (shard.depth - 1)) + (1U << (shard.depth - 1))};
  if (!leaders_[child].node) leaders_[child].node = leaders_[ParentOf(child)].node;
}

// A map that knows the epoch has the last word, because unsafe recovery can discard a split.
void RoutingTable::UpdateRanges() {
  std::erase_if(heard_splits_, [this](const HeardSplit& heard) {
    const ShardEntry* entry = map_->Find(heard.shard.id);
    return entry != nullptr && entry->epoch >= heard.epoch;
  });
  ShardRanges known = map_->ranges();
  for (const HeardSplit& heard : heard_splits_) known.Learn(heard.shard);
  if (!ranges_ || *ranges_ != known) ranges_ = std::make_shared<const ShardRanges>(known);
}

NodeId RoutingTable::NearerThan(NodeId node, ShardId shard) {
  constexpr Duration kNoise = 10ms;
  constexpr Duration kHintIsFreshFor = 1s;
  const Duration distance = courier_.DistanceOf(node);
  if (distance <= kNoise) return node;
  const LeaderHint& hint = LeaderOf(shard);
  const std::optional<Instant> served = std::max(hint.read_at, hint.wrote_at);
  if (hint.node == node && served && executor_.Now() - *served < kHintIsFreshFor) return node;
  const std::vector<NodeId> voters = NodesOf(shard, false);
  const auto distance_of = [this](NodeId voter) { return courier_.DistanceOf(voter); };
  const auto nearest = std::ranges::min_element(voters, {}, distance_of);
  const bool much_nearer = nearest != voters.end() && 4 * distance_of(*nearest) + kNoise < distance;
  return much_nearer ? *nearest : node;
}

std::vector<NodeId> RoutingTable::NodesOf(ShardId shard, bool with_learners) const {
  std::vector<NodeId> nodes;
  const ShardEntry* entry = EntryOf(shard);
  if (entry == nullptr) return nodes;
  const auto collect = [&](bool voters) {
    for (const ReplicaPlace& place : entry->replicas) {
      const bool known = std::ranges::contains(nodes, place.node);
      if (place.voter == voters && !known) nodes.push_back(place.node);
    }
  };
  collect(true);
  if (nodes.empty() || with_learners) collect(false);
  return nodes;
}

void RoutingTable::ForgetLeader(ShardId shard, NodeId node) {
  NodeId& leader = leaders_[shard].node;
  if (leader == node) leader = NodeId{};
}

}  // namespace decree

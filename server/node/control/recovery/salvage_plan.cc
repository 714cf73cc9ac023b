#include "server/node/control/recovery/salvage_plan.h"

#include <algorithm>
#include <map>
#include <utility>

#include "kv/state/row_salvage.h"

namespace decree::node {
namespace {

// The lost rows may have been in an epoch that neither the log nor the map shows yet, and the
// placement leader follows only an epoch that no move can have begun.
constexpr std::uint64_t kSkippedEpochs = 4;

using InspectedReplicas = std::vector<const InspectedReplica*>;

class SalvagePlanner {
 public:
  SalvagePlanner(const InspectedNode& node, const std::optional<std::set<ShardId>>& only,
                 WallMs now_ms)
      : node_(node), only_(only), now_ms_(now_ms) {
    if (node.map.cluster) ranges_ = node.map.ranges();
    for (const InspectedReplica& replica : node.replicas) {
      by_shard_[replica.shell.key.shard].push_back(&replica);
      const ShardRange range = replica.facts ? replica.facts->split.range : ShardRange();
      if (range.depth != 0) ranges_.Learn({range.shard, range.depth});
    }
  }

  Result<SalvagePlan> Run() {
    for (const store::OfflineDisk* disk : node_.disks) {
      const std::optional<Error>& damage = disk->directory_damage().first();
      if (!damage || !only_) continue;
      return Error(Errc::kInvalidArgument,
                   damage->detail() + "; this concerns every shard there, so use --recover all");
    }
    if (!node_.map.cluster) {
      const auto lost = std::ranges::find(node_.replicas, false, &InspectedReplica::is_whole);
      if (lost != node_.replicas.end()) {
        return Error(Errc::kCorruption, lost->disk->RowsPath(lost->shell.key) +
                                            " is damaged, and the node has no shard map");
      }
    } else {
      PlanShard(kPlacementShard);
      for (const ShardAtDepth shard : ranges_.All()) PlanShard(shard.id);
    }
    for (const InspectedReplica& replica : node_.replicas) PlanReplica(replica);
    std::ranges::sort(plan_.rebuilt, {}, &RebuiltShard::shard);
    for (RebuiltShard& shard : plan_.rebuilt) {
      if (shard.source == nullptr) continue;
      const auto keys = BuildRows(shard, [](auto, auto) { return Status(); });
      if (!keys) return keys.error();
      shard.keys = *keys;
    }
    if (const RebuiltShard* lost = FindRebuilt(kPlacementShard)) {
      if (const Status planned = PlanPlacement(lost->facts); !planned) return planned.error();
    }
    return std::move(plan_);
  }

 private:
  bool IsSelected(ShardId shard) const { return !only_ || only_->contains(shard); }
  bool IsChild(ShardId shard) const {
    return shard != kPlacementShard && shard.value >= ranges_.roots();
  }
  const RebuiltShard* FindRebuilt(ShardId shard) const {
    const auto found = std::ranges::find(plan_.rebuilt, shard, &RebuiltShard::shard);
    return found == plan_.rebuilt.end() ? nullptr : &*found;
  }

  // The newest that it knows of its own shard. Until its Split, a twin knows only its parent's.
  const consensus::Config* ConfigOf(const InspectedReplica& replica) const {
    const ShardId shard = replica.shell.key.shard;
    if (!replica.facts) return nullptr;
    if (IsChild(shard) && !replica.facts->split.range.IsAfterSplitOf(shard)) return nullptr;
    return &replica.facts->config;
  }

  // By the latest epoch that the map or a replica knows. Null: it is on none of these disks.
  const InspectedReplica* FindVoter(ShardId shard) {
    const InspectedReplicas& replicas = by_shard_[shard];
    Epoch epoch;
    ReplicaId voter;
    if (const ShardEntry* entry = node_.map.Find(shard)) {
      epoch = entry->epoch;
      for (const ReplicaPlace& place : entry->replicas) voter = place.voter ? place.replica : voter;
    }
    for (const InspectedReplica* replica : replicas) {
      const consensus::Config* const config = ConfigOf(*replica);
      if (config == nullptr || config->epoch < epoch || config->voters.size() != 1) continue;
      epoch = config->epoch;
      voter = config->voters.front().id;
    }
    const InspectedReplica* found = nullptr;
    for (const InspectedReplica* replica : replicas) {
      const ReplicaId id = replica->shell.key.replica;
      // A new child has only its twin, which has the highest id.
      if (voter ? id == voter : !found || id > found->shell.key.replica) found = replica;
    }
    return found;
  }

  void PlanShard(ShardId shard) {
    const InspectedReplica* const voter = FindVoter(shard);
    if (voter == nullptr) return plan_.elsewhere.push_back(shard);
    voters_[shard] = voter;
    const consensus::Config* const config = ConfigOf(*voter);
    const bool votes = config != nullptr && config->IsVoter(voter->shell.key.replica);
    if (!IsSelected(shard) || (voter->is_whole() && votes)) return;
    // In the middle of a switch, the new voter needs the old one and the move to learn of its vote.
    const bool can_learn = std::ranges::all_of(by_shard_[shard], &InspectedReplica::is_whole) &&
                           !FindRebuilt(kPlacementShard) &&
                           !(IsChild(shard) && FindRebuilt(ParentOf(shard)));
    if (!can_learn) plan_.rebuilt.push_back(Rebuild(*voter));
  }

  // The replicas that follow the shard's log: its own, and the twins of a split that is not chosen.
  InspectedReplicas FollowersOf(ShardId shard) const {
    InspectedReplicas followers;
    for (const InspectedReplica& replica : node_.replicas) {
      const ShardId id = replica.shell.key.shard;
      const bool is_twin = IsChild(id) && !ranges_.Contains(id) && ParentOf(id) == shard;
      if (id == shard || is_twin) followers.push_back(&replica);
    }
    return followers;
  }

  RebuiltShard Rebuild(const InspectedReplica& voter) {
    const ShardId shard = voter.shell.key.shard;
    RebuiltShard rebuilt{.voter = &voter};
    store::MachineFacts source{.time_ms = now_ms_};
    const ShardEntry* const entry = node_.map.Find(shard);
    Epoch epoch = entry != nullptr ? entry->epoch : Epoch();
    // The slot of a change of tokens is their version, which must rise even if the log is lost.
    Slot slot{shard == kPlacementShard ? node_.tokens.version.slot : 0};
    for (const InspectedReplica* replica : FollowersOf(shard)) {
      if (replica != &voter) extra_.insert(replica);
      epoch = std::max(epoch, replica->last_epoch);
      slot = std::max(slot, replica->last_slot);
      if (!replica->facts) continue;
      const store::MachineFacts& facts = *replica->facts;
      epoch = std::max(epoch, facts.config.epoch);
      slot = std::max(slot, facts.applied);
      const bool is_best = facts.applied > source.applied ||
                           (facts.applied && facts.applied == source.applied && replica == &voter);
      if (!is_best || shard == kPlacementShard) continue;
      rebuilt.source = replica;
      source = facts;
    }
    // As if a Seal followed the whole log, none of which is applied again.
    store::MachineFacts& facts = rebuilt.facts;
    facts.applied = slot.Next();
    facts.config = {.epoch = Epoch{epoch.value + kSkippedEpochs},
                    .start = facts.applied.Next(),
                    .voters = {{voter.shell.key.replica, node_.identity.node}}};
    facts.time_ms = source.time_ms;
    facts.clock_offset_ms = source.clock_offset_ms;
    if (shard == kPlacementShard) return rebuilt;
    // Clients may hold versions of the lost keys, so those must not be used again.
    facts.last_version = std::max(source.last_version, now_ms_ * kVersionsPerMs);
    if (ranges_.DepthOf(shard) != 0) facts.split.range = ranges_.RangeOf(shard);
    return rebuilt;
  }

  void PlanReplica(const InspectedReplica& replica) {
    const ShardId shard = replica.shell.key.shard;
    const auto voter = voters_.find(shard);
    const bool is_voter = voter != voters_.end() && voter->second == &replica;
    if (is_voter) {
      for (const HeldLocks& held : replica.locks) {
        const RebuiltShard* const home = FindRebuilt(held.home);
        const bool home_forgets = home != nullptr && (!home->source || home->is_outdated());
        if (home_forgets || replica.may_lack_slots) plan_.locks.push_back(held);
      }
    }
    if (is_voter && FindRebuilt(shard)) return;
    if (is_voter && !replica.damage && shard != kPlacementShard) ++plan_.intact_shards;
    if (extra_.contains(&replica)) return plan_.removed.push_back(&replica);
    if (!replica.damage) return;
    if (!IsSelected(shard)) return plan_.skipped.push_back(&replica);
    DECREE_CHECK(replica.is_whole() || !is_voter);
    (replica.is_whole() ? plan_.repaired : plan_.removed).push_back(&replica);
  }

  ShardEntry EntryOf(ShardId shard) const {
    const auto found = voters_.find(shard);
    const ShardEntry* const saved = node_.map.Find(shard);
    if (found == voters_.end()) {
      // Epoch 0 lets any replica that turns up be newer.
      return saved != nullptr ? *saved : ShardEntry{{}, {{ReplicaId{1}, node_.identity.node}}};
    }
    const InspectedReplica& voter = *found->second;
    const consensus::Config* const config = ConfigOf(voter);
    const Epoch known = config != nullptr ? config->epoch : Epoch{1};
    return {std::max(known, saved != nullptr ? saved->epoch : Epoch{1}),
            {{voter.shell.key.replica, node_.identity.node, voter.disk->incarnation()}}};
  }

  Status PlanPlacement(const store::MachineFacts& facts) {
    const Identity& identity = node_.identity;
    rebalance::RebuiltPlacement& state = plan_.placement.emplace();
    state.map = node_.map;
    ++state.map.version;
    state.map.placement = EntryOf(kPlacementShard);
    for (const ShardAtDepth shard : ranges_.All()) {
      (IsChild(shard.id) ? state.map.children[shard.id] : state.map.shards.at(shard.id.value)) =
          EntryOf(shard.id);
    }
    const NodeAddress& address = node_.map.nodes.front();
    state.node = {identity.node, "node-" + ToString(identity.node), address.rpc, address.http};
    state.format_level = node_.format_level;
    state.replicas = identity.founder ? identity.replicas : rebalance::Settings().replicas;
    state.splits = identity.founder && identity.shards == 0;
    state.tokens = node_.tokens;
    state.first_decree = {.slot = facts.applied.value,
                          .time_ms = now_ms_,
                          .kind = "shard_recovered",
                          .shard = kPlacementShard,
                          .proposer = identity.node,
                          .reason = "its data was lost, and was rebuilt from the saved shard map",
                          .outcome = "ok"};
    for (const InspectedReplica& replica : node_.replicas) {
      state.last_replica = std::max(state.last_replica, replica.shell.key.replica);
      state.last_move = std::max(state.last_move, replica.shell.move);
      if (!replica.facts) continue;
      const consensus::Config& config = replica.facts->config;
      state.last_move = std::max({state.last_move, config.ended_move, config.open_move});
    }
    for (store::OfflineDisk* disk : node_.disks) {
      state.node.disks.push_back({disk->incarnation(), disk->path(), disk->space().capacity_bytes});
      for (std::uint32_t id = 0; id <= kMaxShards; ++id) {
        const ShardId shard = id == kMaxShards ? kPlacementShard : ShardId{id};
        const Result<ReplicaId> removed = Catalog(*disk).LoadTombstone(shard);
        if (!removed) return removed.error();
        state.last_replica = std::max(state.last_replica, *removed);
      }
    }
    return {};
  }

  const InspectedNode& node_;
  const std::optional<std::set<ShardId>>& only_;
  const WallMs now_ms_;
  ShardRanges ranges_;  // with every split that the map or a replica shows
  std::map<ShardId, InspectedReplicas> by_shard_;
  std::map<ShardId, const InspectedReplica*> voters_;
  std::set<const InspectedReplica*> extra_;  // followers of a shard that is rebuilt
  SalvagePlan plan_;
};

}  // namespace

Result<SalvagePlan> PlanSalvage(const InspectedNode& node,
                                const std::optional<std::set<ShardId>>& only, WallMs now_ms) {
  return SalvagePlanner(node, only, now_ms).Run();
}

Result<std::uint64_t> BuildRows(const RebuiltShard& shard, const store::RowSink& sink) {
  DECREE_CHECK(shard.shard() != kPlacementShard);
  if (shard.source == nullptr) return store::SalvageShard(nullptr, shard.facts, sink);
  const Result<store::OfflineDisk::Rows> rows = ReadInspectedRows(*shard.source);
  if (!rows) return rows.error();
  const Result<store::PartialViews> parts =
      rows->intact_parts ? rows->intact_parts() : store::PartialViews();
  if (!parts) return parts.error();
  return store::SalvageShard(rows->engine->View().get(), shard.facts, sink, *parts);
}

}  // namespace decree::node

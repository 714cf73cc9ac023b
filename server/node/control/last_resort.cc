#include "server/node/control/last_resort.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "consensus/replica.h"
#include "kv/api/payload.h"
#include "kv/state/state_machine.h"

namespace decree::node {
namespace {

// P9, as ShardHost::CheckRows.
Error RowsLost(store::Disk& disk, ReplicaKey key) {
  return {Errc::kCorruption, disk.RowsPath(key) + ": replica data is missing or out of date"};
}

// As ShardHost::Open has it. Rows without facts are those of a shell, or of a shard in which
// nothing was ever applied.
Result<consensus::Recovered> ReadReplica(store::Disk& disk, const ReplicaShell& shell) {
  const auto rows = disk.OpenRows(shell.key);
  if (!rows) return rows.error();
  const auto facts = store::ReadFacts(**rows);
  if (!facts) return facts.error();
  auto recovered = disk.log().Recover(shell.key);
  if (!recovered) return recovered.error();
  recovered->config = *facts ? (*facts)->config : shell.genesis;
  recovered->applied = *facts ? (*facts)->applied : Slot{};
  recovered->shard = shell.key.shard;
  recovered->range = *facts ? (*facts)->split.range : ShardRange{};
  if (recovered->applied >= recovered->trimmed) return recovered;
  return RowsLost(disk, shell.key);
}

Status VisitReplicas(store::Disk& disk, const Loss& loss,
                     const std::function<Status(ReplicaKey, consensus::Recovered)>& visit) {
  const Result<std::vector<ReplicaShell>> shells = Catalog(disk).LoadShells();
  if (!shells) return shells.error();
  for (const ReplicaShell& shell : *shells) {
    if (shell.removed || (loss.only && !loss.only->contains(shell.key.shard))) continue;
    Result<consensus::Recovered> recovered = ReadReplica(disk, shell);
    if (!recovered) return recovered.error();
    if (Status visited = visit(shell.key, *std::move(recovered)); !visited) return visited;
  }
  return {};
}

bool HasMajority(const consensus::Config& members, const Loss& loss) {
  const auto left = std::ranges::count_if(
      members.voters, [&](const auto& voter) { return !loss.nodes.contains(voter.node); });
  return static_cast<std::size_t>(left) >= members.QuorumSize();
}

ReplicaId Furthest(ShardId shard, const Loss& loss) {
  consensus::Standing best;
  for (const Survey& survey : loss.surveys) {
    const auto voter = survey.voters.find(shard);
    if (voter != survey.voters.end()) best = std::max(best, voter->second);
  }
  return best.replica;
}

// The kept votes may come from different leaders. A hint in one of them describes that leader's
// history, which need not be the one that these votes form together.
void DropHints(consensus::Persist& record) {
  for (consensus::ChosenDecree& chosen : record.chosen) {
    Blob& payload = chosen.decree.payload;
    if (chosen.decree.kind != consensus::DecreeKind::kCommandBatch || !payload) continue;
    payload = std::make_shared<const std::string>(WithoutHints(*payload));
  }
}

Epoch LatestInMaps(ShardId shard, const Loss& loss) {
  Epoch latest;
  for (const Survey& survey : loss.surveys) {
    if (const ShardEntry* entry = survey.map.Find(shard)) latest = std::max(latest, entry->epoch);
  }
  return latest;
}

// Another shard's replica may be the only one to know that a selected shard has split. Damage in
// a shard that is not selected must not stop the recovery.
Status AddRanges(store::Disk& disk, Survey& survey) {
  const Result<std::vector<ReplicaShell>> shells = Catalog(disk).LoadShells();
  if (!shells) return shells.error();
  for (const ReplicaShell& shell : *shells) {
    if (shell.removed) continue;
    Result<consensus::Recovered> recovered = ReadReplica(disk, shell);
    if (!recovered) continue;
    const consensus::Replica replica(shell.key.replica, *std::move(recovered), {}, 0, {});
    if (replica.range().depth != 0) survey.ranges.push_back(replica.range());
  }
  return {};
}

// X10: a Split counts as chosen if any map or replica shows it.
ShardRanges KnownRanges(const Loss& loss) {
  std::size_t roots = 1;
  for (const Survey& survey : loss.surveys) roots = std::max(roots, survey.map.shards.size());
  ShardRanges known(static_cast<std::uint32_t>(std::bit_floor(roots)));
  for (const Survey& survey : loss.surveys) {
    for (const auto& [id, entry] : survey.map.children) known.Learn({id, BirthDepthOf(id)});
    for (const ShardRange& range : survey.ranges) known.Learn({range.shard, range.depth});
  }
  return known;
}

std::vector<ShardRange> DividedOnTheWayTo(ShardId shard, const ShardRanges& known) {
  std::vector<ShardRange> divided;
  for (ShardRange range = RangeOf({shard, 0}, known.roots()); range.depth < known.DepthOf(shard);
       range = range.HalfOf(shard)) {
    divided.push_back(range);
  }
  return divided;
}

// The operator has declared this disk's state to be the truth, even if it is an old one. Other
// survivors must not be able to stop the recovered replicas (restore_guard.h).
Status AcceptAsCurrent(store::Disk& disk, const std::vector<LoneReplica>& lone) {
  Catalog catalog(disk);
  Result<DiskHistory> history = catalog.LoadHistory();
  if (!history) return history.error();
  if (lone.empty() || history->runs.empty()) return {};
  DiscardEvidence(history->runs, {}, 0);
  std::erase_if(history->stale, [&](const StaleReplica& replica) {
    return std::ranges::count(lone, replica.key, &LoneReplica::key) > 0;
  });
  return catalog.SaveHistory(*history);
}

}  // namespace

Status AddToSurvey(store::Disk& disk, const Loss& loss, Survey& survey) {
  auto map = Catalog(disk).LoadMap();
  if (!map) return map.error();
  if (*map && (*map)->version > survey.map.version) survey.map = **std::move(map);
  if (Status added = AddRanges(disk, survey); !added) return added;
  const std::size_t roots = survey.map.shards.size();
  return VisitReplicas(disk, loss, [&](ReplicaKey key, consensus::Recovered recovered) {
    const bool is_child = roots > 0 && key.shard.value >= roots && key.shard != kPlacementShard;
    if (const auto standing = consensus::StandingOf(key.replica, std::move(recovered), is_child)) {
      survey.voters[key.shard] = std::max(survey.voters[key.shard], *standing);
    }
    return Status();
  });
}

std::set<NodeId> Unheard(const Loss& loss) {
  std::set<NodeId> unheard = loss.left;
  for (const Survey& survey : loss.surveys) {
    for (const NodeAddress& known : survey.map.nodes) unheard.insert(known.node);
  }
  for (const Survey& survey : loss.surveys) unheard.erase(survey.node);
  for (const NodeId lost : loss.nodes) unheard.erase(lost);
  return unheard;
}

std::vector<ShardId> FindMissing(const Loss& loss) {
  std::vector<ShardId> missing;
  for (const ShardAtDepth shard : KnownRanges(loss).All()) {
    const bool selected = !loss.only || loss.only->contains(shard.id);
    if (selected && !Furthest(shard.id, loss)) missing.push_back(shard.id);
  }
  return missing;
}

Result<std::vector<LoneReplica>> FindLone(store::Disk& disk, const Loss& loss) {
  std::vector<LoneReplica> found;
  const ShardRanges known = KnownRanges(loss);
  const auto judge = [&](ReplicaKey key, consensus::Recovered recovered) -> Status {
    if (Furthest(key.shard, loss) != key.replica) return {};
    auto epoch =
        consensus::SealAlone(key.replica, std::move(recovered), LatestInMaps(key.shard, loss),
                             DividedOnTheWayTo(key.shard, known));
    if (!epoch || HasMajority(epoch->former, loss)) return {};
    if (!epoch->whole) return RowsLost(disk, key);
    DropHints(epoch->record);
    found.push_back({key, *std::move(epoch)});
    return {};
  };
  if (const Status judged = VisitReplicas(disk, loss, judge); !judged) return judged.error();
  return found;
}

void GoOnAlone(store::Disk& disk, const std::vector<LoneReplica>& lone,
               const std::function<void(Status)>& done) {
  const Status accepted = AcceptAsCurrent(disk, lone);
  for (const LoneReplica& each : lone) {
    accepted ? disk.log().Append(each.key, each.epoch.record, done) : done(accepted);
  }
}

}  // namespace decree::node

#include "server/node/control/recovery/last_resort.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "consensus/replica.h"
#include "kv/api/payload.h"
#include "kv/state/state_machine.h"

namespace decree::node {
namespace {

// P9, as in RecoverReplica.
Error RowsLost(store::Disk& disk, ReplicaKey key) {
  return {Errc::kCorruption, disk.RowsPath(key) + ": replica data is missing or out of date"};
}

bool IsSelected(ShardId shard, const Loss& loss) {
  return !loss.only || loss.only->contains(shard);
}

bool IsChild(ShardId shard, std::size_t roots) {
  return roots > 0 && shard.value >= roots && shard != kPlacementShard;
}

bool HasMajority(const consensus::Config& members, const Loss& loss) {
  const auto left = std::ranges::count_if(
      members.voters, [&](const auto& voter) { return !loss.nodes.contains(voter.node); });
  return static_cast<std::size_t>(left) >= members.QuorumSize();
}

ReplicaId Furthest(ShardId shard, const Loss& loss) {
  std::vector<consensus::Standing> members;
  for (const Survey& survey : loss.surveys) {
    const auto member = survey.voters.find(shard);
    if (member != survey.voters.end()) members.push_back(member->second);
  }
  return consensus::Furthest(members).replica;
}

// The newest replica of an ancestor that has not learned the split which leads to `shard`, and so
// still holds its keys. Survivors of a nearer ancestor are newer than those of a farther one.
std::optional<ReplicaKey> FindSource(ShardId shard, const Loss& loss, std::size_t roots) {
  for (ShardId child = shard; IsChild(child, roots); child = ParentOf(child)) {
    const ShardId parent = ParentOf(child);
    const auto has_split = [&](const ShardRange& range) {
      return range.shard == parent && range.depth >= BirthDepthOf(child);
    };
    std::vector<consensus::Standing> older;
    for (const Survey& survey : loss.surveys) {
      const auto member = survey.voters.find(parent);
      if (member == survey.voters.end() || std::ranges::any_of(survey.ranges, has_split)) continue;
      older.push_back(member->second);
    }
    if (!older.empty()) return ReplicaKey{parent, consensus::Furthest(older).replica};
  }
  return std::nullopt;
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

// 0: no survivor has saved a map.
std::size_t CountRoots(const Loss& loss) {
  std::size_t roots = 0;
  for (const Survey& survey : loss.surveys) roots = std::max(roots, survey.map.shards.size());
  return roots;
}

// X10: a Split counts as chosen if any map or replica shows it.
ShardRanges KnownRanges(const Loss& loss) {
  const std::size_t roots = std::max<std::size_t>(CountRoots(loss), 1);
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

// Clients may have seen writes that are now lost. So their versions must not be used again, and
// watchers must be told to reset.
Blob SkipVersions(ShardId shard, const Loss& loss) {
  if (shard == kPlacementShard) return nullptr;
  Command skip{.kind = CommandKind::kSkip};
  skip.condition.version = loss.now_ms * kVersionsPerMs;
  return std::make_shared<const std::string>(EncodePayload({0, {skip}}));
}

// The replica that `shell` describes, as the only voter of `shard`. None: that is not needed.
Result<std::optional<LoneReplica>> MakeLone(store::Disk& disk, const ReplicaShell& shell,
                                            ShardId shard, const Loss& loss,
                                            const ShardRanges& known) {
  Result<consensus::Recovered> recovered = ReadReplica(disk, shell);
  if (!recovered) return recovered.error();
  recovered->shard = shard;  // decides its side in each Split
  const bool copied = shard != shell.key.shard;
  auto epoch = consensus::SealAlone(shell.key.replica, *std::move(recovered),
                                    LatestInMaps(shard, loss), DividedOnTheWayTo(shard, known),
                                    IsChild(shard, CountRoots(loss)), SkipVersions(shard, loss));
  if (!epoch || (!copied && HasMajority(epoch->former, loss))) return std::optional<LoneReplica>();
  if (!epoch->whole) return RowsLost(disk, shell.key);
  DropHints(epoch->record);
  LoneReplica lone{{shard, shell.key.replica}, *std::move(epoch)};
  if (copied) lone.source = shell.key;
  return std::optional(std::move(lone));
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

// As RecoverReplica has it. Rows without facts are those of a shell, or of a shard in which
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

// A replica of a shard that is not selected may be the only one to know that a selected shard has
// split, or to hold its keys. But its damage must not stop the recovery.
Status AddToSurvey(store::Disk& disk, const Loss& loss, Survey& survey) {
  auto map = Catalog(disk).LoadMap();
  if (!map) return map.error();
  if (*map && (*map)->version > survey.map.version) survey.map = **std::move(map);
  const Result<std::vector<ReplicaShell>> shells = Catalog(disk).LoadShells();
  if (!shells) return shells.error();
  for (const ReplicaShell& shell : *shells) {
    if (shell.removed) continue;
    const auto [shard, id] = shell.key;
    Result<consensus::Recovered> recovered = ReadReplica(disk, shell);
    if (!recovered && IsSelected(shard, loss)) return recovered.error();
    if (!recovered) continue;
    const ShardRange range = consensus::Replica(id, *recovered, {}, 0, {}).range();
    if (range.depth != 0) survey.ranges.push_back(range);
    const bool is_child = IsChild(shard, survey.map.shards.size());
    if (const auto standing = consensus::StandingOf(id, *std::move(recovered), is_child)) {
      survey.voters[shard] = consensus::Furthest({survey.voters[shard], *standing});
    }
  }
  return {};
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

bool IsMissing(ShardId shard, const Loss& loss) {
  if (!IsSelected(shard, loss) || Furthest(shard, loss)) return false;
  return !FindSource(shard, loss, CountRoots(loss)) || !KnownRanges(loss).Contains(shard);
}

std::vector<ShardId> FindMissing(const Loss& loss) {
  std::vector<ShardId> missing;
  for (const ShardAtDepth shard : KnownRanges(loss).All()) {
    // Recovering the older replica that has its keys, without the shard itself, removes them.
    const bool left_out = !IsSelected(shard.id, loss) && !Furthest(shard.id, loss);
    const auto source = left_out ? FindSource(shard.id, loss, CountRoots(loss)) : std::nullopt;
    if (IsMissing(shard.id, loss) || (source && IsSelected(source->shard, loss)))
      missing.push_back(shard.id);
  }
  return missing;
}

Result<std::vector<LoneReplica>> FindLone(store::Disk& disk, const Loss& loss) {
  const ShardRanges known = KnownRanges(loss);
  std::set<ShardId> shards;
  for (const ShardAtDepth shard : known.All()) shards.insert(shard.id);
  for (const Survey& survey : loss.surveys) {
    for (const auto& [shard, standing] : survey.voters) shards.insert(shard);
  }
  std::vector<LoneReplica> found;
  for (const ShardId shard : shards) {
    std::optional<ReplicaKey> best = ReplicaKey{shard, Furthest(shard, loss)};
    if (!best->replica) best = FindSource(shard, loss, known.roots());
    if (!best || !IsSelected(shard, loss)) continue;
    const Result<std::optional<ReplicaShell>> shell = Catalog(disk).LoadShell(*best);
    if (!shell) return shell.error();
    if (!*shell || (*shell)->removed) continue;
    Result<std::optional<LoneReplica>> lone = MakeLone(disk, **shell, shard, loss, known);
    if (!lone) return lone.error();
    if (*lone) found.push_back(**std::move(lone));
  }
  return found;
}

void GoOnAlone(store::Disk& disk, const std::vector<LoneReplica>& lone,
               const std::function<void(Status)>& done) {
  const Status accepted = AcceptAsCurrent(disk, lone);
  for (const LoneReplica& each : lone) {
    // A copy has got its record from CopyFromSource.
    accepted && !each.source ? disk.log().Append(each.key, each.epoch.record, done)
                             : done(accepted);
  }
}

}  // namespace decree::node

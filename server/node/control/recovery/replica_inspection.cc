#include "server/node/control/recovery/replica_inspection.h"

#include <algorithm>
#include <map>
#include <utility>

#include "consensus/replica.h"
#include "kv/state/row_salvage.h"
#include "server/node/worker/placement_machine.h"

namespace decree::node {
namespace {

template <class T>
bool IsOtherThanDamage(const Result<T>& result) {
  return !result && result.error() != Errc::kCorruption;
}

// The vote of a shard's only voter is a majority, so it is chosen.
std::optional<consensus::ChosenDecree> NextChosen(const consensus::Replica& replica,
                                                  const store::MachineFacts& facts) {
  const Slot slot = facts.applied.Next();
  if (slot <= replica.chosen()) return replica.ChosenAt(slot);
  const consensus::Config& config = facts.config;
  const consensus::Vote* const vote = replica.VoteAt(slot);
  const bool is_alone = config.voters.size() == 1 && config.IsVoter(replica.self());
  if (!is_alone || vote == nullptr || vote->ballot.epoch != config.epoch) return std::nullopt;
  return consensus::ChosenDecree{slot, vote->decree};
}

Status ApplyLog(store::StateMachine& machine, const InspectedReplica& of,
                consensus::Recovered log) {
  const ReplicaKey key = of.shell.key;
  Status incomplete =
      Error(Errc::kCorruption, of.disk->RowsPath(key) + " is missing or incomplete");
  log.config = machine.facts().config;
  log.applied = machine.facts().applied;
  log.shard = key.shard;
  log.range = machine.facts().split.range;
  if (log.applied < log.trimmed) return incomplete;
  const bool has_gaps = of.disk->directory_damage().log_has_gaps;
  std::map<Slot, Epoch> vote_epochs;
  for (const consensus::Vote& vote : log.votes) {
    if (has_gaps) vote_epochs[vote.slot] = vote.ballot.epoch;
  }
  const Slot needed = has_gaps ? of.last_slot : log.watermark;
  const consensus::Replica replica(key.replica, std::move(log), {}, 0, {});
  while (const auto next = NextChosen(replica, machine.facts())) {
    // A gap may hide the vote that replaced one of an earlier epoch.
    const auto vote = vote_epochs.find(next->slot);
    if (vote != vote_epochs.end() && vote->second < machine.facts().config.epoch) break;
    if (const auto applied = machine.Apply({*next}); !applied) return applied.error();
  }
  const Slot reached = has_gaps ? machine.facts().applied : replica.chosen();
  return reached >= needed || of.may_lack_slots ? Status() : incomplete;
}

// Brings `rows` to the end of the log. Only on success does it set the state in `replica`.
Status Replay(store::Engine& rows, const consensus::Recovered& log, InspectedReplica& replica) {
  const ReplicaShell& shell = replica.shell;
  if (shell.key.shard == kPlacementShard) {
    const auto machine = PlacementMachine::Open(rows, shell.genesis);
    if (!machine) return machine.error();
    if (const Status applied = ApplyLog(**machine, replica, log); !applied) return applied.error();
    replica.facts = (*machine)->facts();
    replica.placement = (*machine)->state();
    return {};
  }
  const auto machine = store::KvMachine::OpenWith({}, rows, shell.genesis, {}, shell.key.shard);
  if (!machine) return machine.error();
  if (const Status applied = ApplyLog(**machine, replica, log); !applied) return applied.error();
  replica.facts = (*machine)->facts();
  replica.locks.clear();
  for (const auto& [id, intent] : (*machine)->transactions().locks().intents()) {
    HeldLocks held{.shard = shell.key.shard, .attempt = id, .home = intent.attempt.home};
    for (const auto& op : intent.ops) held.keys.insert(op.key + (IsRange(op.kind) ? "*" : ""));
    replica.locks.push_back(std::move(held));
  }
  return {};
}

// `rows` is null unless they could be brought to the end of the log.
Result<LosslessRepair> FindRepair(const store::Engine* rows, const consensus::Recovered& log,
                                  InspectedReplica& replica) {
  if (!log.trimmed && !replica.shell.genesis.voters.empty()) {
    const Status replayed = Replay(*replica.disk->NewEmptyRows(), log, replica);
    if (IsOtherThanDamage(replayed)) return replayed.error();
    if (replayed) return LosslessRepair::kReplayLog;
  }
  if (rows == nullptr) return LosslessRepair::kImpossible;
  const Status read = store::CopyAllRows(*rows->View(), [](auto, auto) { return Status(); });
  if (IsOtherThanDamage(read)) return read.error();
  return read ? LosslessRepair::kCopyRows : LosslessRepair::kImpossible;
}

Result<InspectedReplica> InspectOnce(store::OfflineDisk& disk, const ReplicaShell& shell,
                                     const consensus::Recovered& log, bool may_lack_slots) {
  InspectedReplica replica{.disk = &disk, .shell = shell, .may_lack_slots = may_lack_slots};
  replica.last_slot = std::max(log.trimmed, log.watermark);
  replica.last_epoch = log.promised.epoch;
  for (const auto& vote : log.votes) replica.last_slot = std::max(replica.last_slot, vote.slot);
  for (const auto& each : log.chosen) replica.last_slot = std::max(replica.last_slot, each.slot);
  const Result<store::OfflineDisk::Rows> rows = disk.ReadRows(shell.key);
  if (rows) {
    const auto stored = store::ReadFacts(*rows->engine);
    if (IsOtherThanDamage(stored)) return stored.error();
    if (stored) replica.stored_slot = stored->value_or(store::MachineFacts()).applied;
  }
  const Status replayed = rows ? Replay(*rows->engine, log, replica) : rows.error();
  if (IsOtherThanDamage(replayed)) return replayed.error();
  if (may_lack_slots) {
    replica.damage = replayed ? rows->bad_file : replayed.error();
    if (!replica.damage) replica.damage = disk.directory_damage().log;
    replica.repair = LosslessRepair::kImpossible;
    return replica;
  }
  if (replayed && !rows->bad_file) {
    replica.damage = rows->bad_current;
    if (replica.damage) replica.repair = LosslessRepair::kRewriteCurrent;
    return replica;
  }
  replica.damage = rows && rows->bad_file ? rows->bad_file : replayed.error();
  const auto repair = FindRepair(replayed ? rows->engine.get() : nullptr, log, replica);
  if (!repair) return repair.error();
  replica.repair = *repair;
  return replica;
}

// Despite a gap, a replica lacks nothing if its last slot is known and all before it can be read.
Result<InspectedReplica> Inspect(store::OfflineDisk& disk, const ReplicaShell& shell,
                                 const consensus::Recovered& log) {
  if (disk.LogKnowsLastSlot(shell.key)) {
    Result<InspectedReplica> replica = InspectOnce(disk, shell, log, /*may_lack_slots=*/false);
    if (!replica || replica->facts || !disk.directory_damage().log_has_gaps) return replica;
  }
  return InspectOnce(disk, shell, log, /*may_lack_slots=*/true);
}

Error NotDamage(const Error& error, const std::string& directory) {
  std::string detail = error.detail() + "; this does not prove damage, so nothing was changed. " +
                       "Remove the cause and repeat the recovery";
  if (error == Errc::kIo) {
    detail += ". If the file can never be read again, first move " + directory +
              " out of the data directory";
  }
  return {error.code(), std::move(detail)};
}

}  // namespace

// Damage counts only if the files can be read, and it then shows a second time.
Result<InspectedReplica> InspectReplica(store::OfflineDisk& disk, const ReplicaShell& shell) {
  const Result<consensus::Recovered> log = disk.log().Recover(shell.key);
  if (!log) return log.error();
  Result<InspectedReplica> replica = Inspect(disk, shell, *log);
  if (replica && replica->damage) {
    const Status access = disk.CheckAccess(shell.key);
    replica = access ? Inspect(disk, shell, *log) : access.error();
  }
  if (!replica) return NotDamage(replica.error(), disk.RowsPath(shell.key));
  return replica;
}

Result<store::OfflineDisk::Rows> ReadInspectedRows(const InspectedReplica& replica) {
  DECREE_CHECK(replica.facts.has_value());
  store::OfflineDisk& disk = *replica.disk;
  const Result<consensus::Recovered> log = disk.log().Recover(replica.shell.key);
  if (!log) return log.error();
  using Rows = store::OfflineDisk::Rows;
  Result<Rows> rows = replica.repair == LosslessRepair::kReplayLog
                          ? Result<Rows>(Rows{.engine = disk.NewEmptyRows()})
                          : disk.ReadRows(replica.shell.key);
  if (!rows) return rows;
  InspectedReplica again = replica;
  const Status replayed = Replay(*rows->engine, *log, again);
  if (!replayed) return replayed.error();
  return rows;
}

}  // namespace decree::node

#include "tests/sim/checkers/liveness.h"

#include <algorithm>

#include "server/node/write/write_pipeline.h"

namespace decree::sim {
namespace {

constexpr std::int64_t kElectionTimeouts = 20;
// What a move may need: a stall is noticed, the rollback itself is found stuck and let go of, or a
// node is found dead; each within that stall or a few suspect windows (docs/internals/moves.md). No
// operator leaves moves at a few KiB a second meanwhile.
constexpr const char* kSettings = "{\"move_stall_s\":5,\"move_rate_bytes_per_s\":67108864}";
constexpr Nanos kMovesEnd = 90 * kSeconds;
constexpr Nanos kLook = 20 * kMillis;
constexpr Nanos kProbeAgain = 400 * kMillis;
// What was under way when the others were healed is over by then, and decides nothing any more.
constexpr Nanos kUnderWay = 500 * kMillis;
constexpr Nanos kForGood = 3'600 * kSeconds;

}  // namespace

Liveness::Liveness(Cluster& cluster, Faults& faults, std::uint64_t seed)
    : cluster_(cluster),
      world_(cluster.world()),
      faults_(faults),
      random_(seed),
      disks_(seed ^ 0x6469736b73) {}

void Liveness::Run() {
  faults_.Stop();
  faults_.FinishWhatBegan();  // a machine whose disks are about to be replaced is lost, not well
  Choose();
  for (const MachineId id : broken_) {
    how_ += " node " + std::to_string(id);
    if (random_.Chance(0.3) || !LeaveAsItIs(id)) Break(id);
  }
  world_.Trace("liveness", 0, broken_.size());
  HealOthers();
  // One that was paused while it was stopping ends only now.
  world_.RunUntil([this] { return cluster_.BootAll(), OthersStarted(); }, 5 * kSeconds);
  world_.RunFor(kUnderWay);
  CheckDecisions();
  CheckMoves();
  Free();
}

void Liveness::HealOthers() {
  cluster_.network().HealAll();
  for (MachineId id = 1; id <= cluster_.size(); ++id) {
    if (!broken_.contains(id)) cluster_.node(id).Heal();
  }
  cluster_.BootAll();
}

bool Liveness::OthersStarted() {
  const std::vector<MachineId> members = cluster_.Members();
  return std::all_of(members.begin(), members.end(), [this](MachineId id) {
    return broken_.contains(id) || (cluster_.node(id).started() && !cluster_.node(id).stopping());
  });
}

// A minority of the machines; smaller ones are tried if no shard can spare so many.
void Liveness::Choose() {
  const std::vector<MachineId> members = cluster_.Members();
  const std::size_t most = (members.size() - 1) / 2;
  for (int attempt = 0; attempt < 30 && broken_.empty(); ++attempt) {
    std::set<MachineId> broken;
    const std::uint64_t size = random_.Between(0, most);
    while (broken.size() < size) {
      broken.insert(members[random_.Below(members.size())]);
    }
    if (KeepsQuorums(broken)) broken_ = std::move(broken);
  }
}

std::vector<ShardId> Liveness::Shards() const {
  std::vector<ShardId> shards{kPlacementShard};
  for (const ShardAtDepth shard : cluster_.ranges().All()) shards.push_back(shard.id);
  return shards;
}

bool Liveness::KeepsQuorums(const std::set<MachineId>& broken) {
  const std::vector<ShardId> shards = Shards();
  return std::all_of(shards.begin(), shards.end(),
                     [&](ShardId shard) { return KeepsQuorum(shard, broken); });
}

// Also of the members that a chosen Seal has left behind: until the next epoch has begun the new
// ones may still have to learn from them (Seal, step 10).
bool Liveness::KeepsQuorum(ShardId shard, const std::set<MachineId>& broken) {
  const consensus::Config* begun = cluster_.atlas().Begun(shard);
  return KeepsMost(shard, cluster_.network().core_checker().LatestConfig(shard), broken) &&
         (begun == nullptr || KeepsMost(shard, *begun, broken));
}

// Strict on purpose: a Seal may be under way to any set of these members. Of five only to another
// five, as long as five are wanted and no move of the shard is under way. Where one copy is wanted,
// it may be any of them.
std::size_t Liveness::MostToLose(ShardId shard, const consensus::Config& config) {
  const PlacementChecker& placement = cluster_.network().core_checker().placement();
  const bool moves = std::any_of(placement.active().begin(), placement.active().end(),
                                 [&](const auto& move) { return move.second.shard == shard; });
  const bool stays = placement.replicas() == 5 && !moves && shard != kPlacementShard;
  if (config.voters.size() == 5 && stays) return 2;
  return config.voters.size() >= 3 && placement.replicas() >= 3 ? 1 : 0;
}

bool Liveness::KeepsMost(ShardId shard, const consensus::Config& config,
                         const std::set<MachineId>& broken) {
  std::size_t lost = 0;
  std::size_t lost_twins = 0;  // they are about to be a group of their own
  std::set<ReplicaId> twins;
  for (const auto& [id, move] : cluster_.network().core_checker().placement().active()) {
    if (move.shard != shard) continue;
    for (const ReplicaPlace& twin : move.split->twins) {
      const MachineId at = cluster_.network().MachineOf(twin.node);
      twins.insert(twin.replica);
      lost_twins += !IsWell({move.split->child(), twin.replica}, at, broken);
    }
  }
  for (const auto* members : {&config.voters, &config.learners}) {
    for (const consensus::Member& member : *members) {
      if (twins.contains(member.id)) continue;
      lost += !IsWell({shard, member.id}, cluster_.network().MachineOf(member.node), broken);
    }
  }
  const std::size_t spare = MostToLose(shard, config);
  return std::max(lost, lost_twins) <= spare && (spare > 0 || !MovesOnto(shard, broken));
}

// The target of a move may become the shard's only voter, even if it is no learner yet.
bool Liveness::MovesOnto(ShardId shard, const std::set<MachineId>& machines) {
  const PlacementChecker& placement = cluster_.network().core_checker().placement();
  return std::ranges::any_of(placement.active(), [&](const auto& entry) {
    const rebalance::MoveRecord& move = entry.second;
    return move.shard == shard && move.target.replica &&
           machines.contains(cluster_.network().MachineOf(move.target.node));
  });
}

// Its rows are on a disk that works, of a machine that is not to be broken.
bool Liveness::IsWell(ReplicaKey key, MachineId machine, const std::set<MachineId>& broken) {
  if (machine == 0 || broken.contains(machine)) return false;
  for (std::size_t i = 0; i < cluster_.node(machine).disks(); ++i) {
    SimDisk& disk = cluster_.node(machine).disk(i);
    if (disk.HasRows(key) && disk.works()) return true;
  }
  return false;
}

bool Liveness::LeaveAsItIs(MachineId id) {
  Machine& machine = cluster_.node(id);
  const Links cuts = cluster_.network().BrokenLinksOf(id);
  cluster_.network().CutForGood(cuts);
  if (!machine.up()) {
    how_ += " stays off;";
    machine.KeepOff(true);
  } else if (machine.paused()) {
    how_ += " stays paused;";
    machine.Pause(kForGood);
  } else if (!cuts.empty()) {
    how_ += " stays cut off in part;";
  }
  return !machine.up() || machine.paused() || !cuts.empty();
}

// At least one of them.
Links Liveness::SomeLinksOf(MachineId id) {
  const Links all = LinksOf(id, true, true, cluster_.size());
  Links some{all[random_.Below(all.size())]};
  for (const Link& link : all) {
    if (random_.Chance(0.5)) some.push_back(link);
  }
  return some;
}

// All of them: with one that works, the node would go on.
void Liveness::BreakDisks(MachineId id) {
  Machine& machine = cluster_.node(id);
  // A stalled node still accepts moves, so the balancer could give it a shard's only replica.
  const bool one_replica = cluster_.network().core_checker().placement().replicas() == 1;
  const bool full = disks_.Chance(0.5) || one_replica;
  how_ += full ? " has no space;" : " has disks that take nothing;";
  if (full) {
    full_.insert(id);
    machine.ExpectLoss(+1);
  }
  for (std::size_t i = 0; i < machine.disks(); ++i) {
    if (full) machine.SetFull(i, true);
    if (!full) machine.disk(i).SetStalled(true);
  }
}

void Liveness::Break(MachineId id) {
  Network& network = cluster_.network();
  Machine& machine = cluster_.node(id);
  if (machine.started() && !machine.paused() && disks_.Chance(0.25)) return BreakDisks(id);
  switch (random_.Below(7)) {
    case 0:
      how_ += " hears nobody;";
      return network.CutForGood(LinksOf(id, true, false, cluster_.size()));
    case 1:
      how_ += " is heard by nobody;";
      return network.CutForGood(LinksOf(id, false, true, cluster_.size()));
    case 2:
      how_ += " is cut off;";
      return network.CutForGood(LinksOf(id, true, true, cluster_.size()));
    case 3:
      how_ += " is slow;";
      machine.disk_times().slow_for_good = true;
      return;
    case 4:
      how_ += " has lost some of its links;";
      return network.CutForGood(SomeLinksOf(id));
    case 5:
      how_ += " is paused;";
      return machine.Pause(kForGood);
    default:
      how_ += " is off;";
      machine.Crash();
      machine.KeepOff(true);
  }
}

// A disk that met the end of its space stays out until its node starts again.
void Liveness::HasSpaceAgain(Machine& machine) {
  machine.ExpectLoss(-1);
  for (std::size_t i = 0; i < machine.disks(); ++i) machine.SetFull(i, false);
  machine.Crash();
  machine.Boot();
}

void Liveness::Free() {
  cluster_.network().HealForGood();
  for (const MachineId id : broken_) {
    Machine& machine = cluster_.node(id);
    machine.disk_times().slow_for_good = false;
    for (std::size_t i = 0; i < machine.disks(); ++i) machine.disk(i).SetStalled(false);
    if (full_.contains(id)) HasSpaceAgain(machine);
    machine.Heal();
    machine.KeepOff(false);
  }
}

MachineId Liveness::AnyHealed() {
  std::vector<MachineId> healed = cluster_.Up();
  std::erase_if(healed, [this](MachineId id) { return broken_.contains(id); });
  return healed.empty() ? 1 : healed[random_.Below(healed.size())];
}

// Asks the shard for something to decide, through the door of a healed machine.
void Liveness::Probe(ShardId shard) {
  const MachineId at = AnyHealed();
  if (!cluster_.node(at).started()) return;
  if (shard == kPlacementShard) {
    return cluster_.StartAdmin(
        at, {"PATCH", "/v1/admin/settings", kSettings},
        [&world = world_, at](const AdminResponse& answer) {
          world.Say(at, "probe answered: " + std::to_string(answer.status) + " " + answer.body);
        });
  }
  Operation put;
  put.kind = OperationKind::kPut;
  put.key = cluster_.KeyOf(shard, "probe");
  put.value = "x";
  cluster_.Start(at, put, [](OperationResult) {});
}

void Liveness::CheckDecisions() {
  const CoreChecker& checker = cluster_.network().core_checker();
  std::map<ShardId, std::uint64_t> waiting;
  for (const ShardId shard : Shards()) waiting[shard] = checker.Decided(shard);
  const Nanos limit = kElectionTimeouts * cluster_.options().consensus.election_max.count();
  const Nanos end = world_.now() + limit;
  Nanos probe_at = world_.now();
  while (!waiting.empty() && world_.now() < end) {
    if (world_.now() >= probe_at) {
      for (const auto& [shard, before] : waiting) Probe(shard);
      probe_at = world_.now() + kProbeAgain;
    }
    world_.RunFor(kLook);
    std::erase_if(waiting,
                  [&](const auto& shard) { return checker.Decided(shard.first) > shard.second; });
  }
  for (const auto& [shard, before] : waiting) {
    SayWhereItStands(shard);
    world_.Fail("liveness: " + Describe(shard) + " decides nothing for 20 election timeouts," +
                how_);
  }
}

void Liveness::SayWhereItStands(ShardId shard) {
  for (MachineId id = 1; id <= cluster_.size(); ++id) {
    const auto status = cluster_.Status(id, shard);
    if (!status) {
      world_.Say(id, "does not answer");
      continue;
    }
    std::string voters;
    for (const auto& voter : status->config.voters) {
      voters += " " + ToString(voter.id) + "@" + ToString(voter.node);
    }
    world_.Say(id, "exists " + std::to_string(status->exists) + " leads " +
                       std::to_string(status->leader) + " epoch " + ToString(status->config.epoch) +
                       " voters" + voters + " chosen " + ToString(status->chosen) + " applied " +
                       ToString(status->applied) + " tombstone " + ToString(status->tombstone) +
                       " problem " + status->problem);
  }
}

// A minute without progress is what operators have patience for; a test need not. It may have to
// ask again: a leader whose disk takes nothing lets another lead only after a while.
void Liveness::GiveUpMovesSoon() {
  const Nanos stall = node::StallTimeout(cluster_.options().consensus).count();
  const Nanos attempts = 10 + stall / kProbeAgain;
  for (Nanos attempt = 0; attempt < attempts; ++attempt, world_.RunFor(kProbeAgain)) {
    const auto answer = cluster_.Admin(AnyHealed(), "PATCH", "/v1/admin/settings", kSettings);
    if (answer && answer->status == 200) return;
  }
  world_.Fail("liveness: the placement group takes no setting," + how_);
}

// An operator's pause that was given up may have been heard after it was taken back.
void Liveness::Resume(MoveId move) {
  const MachineId at = AnyHealed();
  if (!cluster_.node(at).started()) return;
  cluster_.StartAdmin(at, {"POST", "/v1/admin/moves/" + ToString(move) + ":resume", ""},
                      [](const AdminResponse&) {});
}

void Liveness::CheckMoves() {
  const PlacementChecker& placement = cluster_.network().core_checker().placement();
  GiveUpMovesSoon();
  std::set<MoveId> waiting;
  for (const auto& [id, move] : placement.active()) waiting.insert(id);
  const Nanos end = world_.now() + kMovesEnd;
  Nanos resume_at = world_.now();
  while (!waiting.empty() && world_.now() < end) {
    if (world_.now() >= resume_at) {
      for (const MoveId id : placement.Paused()) Resume(id);
      resume_at = world_.now() + kProbeAgain;
    }
    world_.RunFor(kLook);
    std::erase_if(waiting, [&](MoveId id) { return !placement.active().contains(id); });
  }
  for (const MoveId id : waiting) {
    const rebalance::MoveRecord& move = placement.active().at(id);
    world_.Fail("liveness: move " + ToString(id) + " of " + Describe(move.shard) +
                " does not end, at " + std::string(rebalance::StageName(move.stage)) +
                " from node " + ToString(move.source.node) + " to " + ToString(move.target.node) +
                " (" + move.error + ")," + how_);
  }
}

std::string Liveness::Describe(ShardId shard) {
  const consensus::Config& config = cluster_.network().core_checker().LatestConfig(shard);
  std::string text = shard == kPlacementShard ? "the placement group" : "shard " + ToString(shard);
  text += " (epoch " + ToString(config.epoch) + ", on";
  for (const consensus::Member& voter : config.voters) text += " " + ToString(voter.node);
  return text + ")";
}

}  // namespace decree::sim

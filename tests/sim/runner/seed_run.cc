#include "tests/sim/runner/seed_run.h"

#include <algorithm>
#include <set>

#include "tests/sim/checkers/availability.h"
#include "tests/sim/checkers/busy_move.h"
#include "tests/sim/checkers/damaged_move.h"
#include "tests/sim/checkers/final_checks.h"
#include "tests/sim/checkers/first_writes.h"
#include "tests/sim/checkers/last_good_replica.h"
#include "tests/sim/checkers/late_expiry.h"
#include "tests/sim/checkers/liveness.h"
#include "tests/sim/checkers/sick_node.h"
#include "tests/sim/checkers/watch_resume.h"
#include "tests/sim/env/cluster.h"
#include "tests/sim/faults/faults.h"
#include "tests/sim/runner/seed_options.h"
#include "tests/sim/workload/load.h"
#include "tests/sim/workload/watchers.h"

namespace decree::sim {
namespace {

constexpr Nanos kSurge = 200 * kMillis;

// Swarm: a seed has some kinds of faults, not all, so that rare combinations get their turn. The
// moves are its subject: nearly every seed asks for some.
double ChanceOf(Fault fault) {
  switch (fault) {
    case Fault::kMove:
      return 0.9;
    case Fault::kDiskMove:
      return 0.8;
    case Fault::kJoin:
    case Fault::kTrap:
      return 0.5;
    case Fault::kCrashAll:
      return 0.15;
    default:
      return 0.3;
  }
}

std::size_t WeightOf(Fault fault) {
  if (fault == Fault::kMove || fault == Fault::kTrap) return 4;
  return fault == Fault::kDiskMove || fault == Fault::kCrash ? 2 : 1;
}

// Jumps are beyond what leases assume (docs/internals/consensus.md, A2); another speed, as far as
// it is drawn, is not.
bool BreaksLeases(Fault fault) { return fault == Fault::kSuspend; }

// Kinds that came later are drawn apart, so that a seed without them is what it was before.
bool IsDrawnApart(Fault fault) { return fault == Fault::kLateCalls; }

FaultPlan DrawFaults(Random& random, const ClusterOptions& cluster, MachineId machines,
                     Nanos length, Random apart) {
  PlanOptions options;
  options.length = length;
  options.machines = machines;
  for (std::size_t kind = 0; kind < kFaultKinds; ++kind) {
    const Fault fault = static_cast<Fault>(kind);
    Random& dice = IsDrawnApart(fault) ? apart : random;
    if (!dice.Chance(ChanceOf(fault)) || (cluster.consensus.leases && BreaksLeases(fault)))
      continue;
    options.kinds.insert(options.kinds.end(), WeightOf(fault), fault);
  }
  options.kinds.push_back(cluster.disks > 1 ? Fault::kDiskMove : Fault::kMove);
  options.max_gap = static_cast<Nanos>(random.Between(800, 5'000)) * kMillis;
  options.max_outage = static_cast<Nanos>(random.Between(200, 4'000)) * kMillis;
  if (apart.Chance(0.1)) options.max_outage = 20 * kSeconds;
  if (apart.Chance(0.3)) options.max_machines = machines + 2;
  return DrawPlan(random, options);
}

// With one disk each, there is room for a move from the fourth node on.
MachineId DrawMachines(Random& random, const ClusterOptions& options) {
  if (options.replicas == 5) return static_cast<MachineId>(random.Between(5, 6));
  if (options.replicas == 4) return static_cast<MachineId>(random.Between(4, 6));
  if (options.disks == 1) return static_cast<MachineId>(random.Between(4, 5));
  return static_cast<MachineId>(random.Chance(0.15) ? random.Between(1, 2) : random.Between(3, 5));
}

// What a lock's lease assumes (decree/lock.h): no machine is suspended, and most clocks are right.
bool KeepsTime(const ClusterOptions& options, MachineId machines, const FaultPlan& plan) {
  std::set<MachineId> wrong_clocks;
  for (const PlannedFault& fault : plan) {
    if (fault.kind == Fault::kSuspend) return false;
    if (fault.kind == Fault::kWallJump) wrong_clocks.insert(fault.machine);
  }
  return options.max_wall_skew_ms == 0 && wrong_clocks.size() <= (machines > 3 ? 1 : 0);
}

Nanos DrawLength(Random& random, bool small) {
  return static_cast<Nanos>(small ? random.Between(4, 12) : random.Between(60, 70)) * kSeconds;
}

class Run {
 public:
  explicit Run(const RunOptions& options)
      : seed_(options.seed),
        world_(options.seed * 2 + 1, options.trace),
        draw_(options.seed),
        cluster_(world_, OptionsOf(draw_, options)),
        history_(world_, cluster_.cells()),
        load_(cluster_, history_, LoadOf(draw_, seed_, cluster_.options().splits)),
        watchers_(cluster_, DrawWatchers(seed_), seed_),
        faults_(cluster_),
        machines_(DrawMachines(draw_, cluster_.options())),
        length_(DrawLength(draw_, options.small)),
        whole_plan_(DrawFaults(draw_, cluster_.options(), machines_, length_,
                               Random(seed_ ^ 0x6661756c7473))),
        plan_(Subset(whole_plan_, options.faults)),
        lively_(draw_.Chance(0.9)) {
    if (!KeepsTime(cluster_.options(), machines_, whole_plan_)) load_.LeaveOutLocks();
    faults_.silence = [this](Nanos until) { load_.BeSilentUntil(until); };
    faults_.surge = [this](MachineId at, ShardId shard) { load_.Surge(at, shard, kSurge); };
  }

  const FaultPlan& plan() const { return plan_; }

  SeedReport Go() {
    if (Form()) {
      if (draw_.Chance(0.8)) MakeThePlacementHasty();
      Work();
      faults_.HealAll();
      CheckAtRest(cluster_, history_, load_.AllKeys());
      load_.transactions().Finish();
      if (world_.failures().empty() && CheckYoungerHolderIsAborted(cluster_)) ++holders_aborted_;
      watchers_.Finish();
    }
    return Report();
  }

 private:
  void FoundAlone() {
    Machine& first = cluster_.Add();
    if (draw_.Chance(0.1)) {  // in the middle of founding the cluster
      first.CrashInDiskCall(1 + draw_.Below(60));
      world_.After(Machine::kLongestDying, [this] { cluster_.BootAll(); });
      world_.RunFor(2 * Machine::kLongestDying);
    }
    if (!cluster_.WaitReady(5 * kSeconds)) world_.Fail("the first node does not come up");
  }

  bool Form() {
    const bool together = Random(seed_ ^ 0x676174686572).Chance(0.15);
    if (!together) FoundAlone();
    while (cluster_.size() < machines_) cluster_.Add(together ? machines_ : 0);
    if (!cluster_.WaitReady(20 * kSeconds)) world_.Fail("the cluster does not form");
    std::string problem;
    // Half of the seeds let faults loose on the growing cluster.
    if (draw_.Chance(0.5) && !cluster_.WaitSettled(60 * kSeconds, &problem)) {
      world_.Fail("a new cluster does not come to rest: " + problem);
    }
    return world_.failures().empty();
  }

  void Work() {
    const std::uint64_t ended_before = MovesEnded();
    const Nanos begin = world_.now();
    load_.Start();
    watchers_.Start();
    faults_.Start(plan_);
    if (cluster_.options().format_level < kNewestFormatLevel && !cluster_.options().finalize_after)
      TryToFinalize(begin + length_);
    if (Random(seed_ ^ 0x766572696679).Chance(0.4)) SwitchVerification(true, begin + length_);
    world_.RunFor(length_);
    loaded_ = world_.now() - begin;
    if (lively_) {
      Liveness liveness(cluster_, faults_, draw_.Next());
      liveness.Run();
      broken_ = liveness.broken().size();
    }
    faults_.Stop();
    faults_.HealAll();
    if (draw_.Chance(0.04)) BeSilent();
    // Load goes on for a while over the healing.
    world_.RunFor(1 * kSeconds);
    load_.Stop();
    // A count whose node has crashed is given up only after ten of its timeouts.
    world_.RunUntil([this] { return load_.Idle(); }, 60 * kSeconds);
    moves_ended_ = MovesEnded() - ended_before;
    loaded_operations_ = history_.counts().called;
  }

  // Again and again among the faults: most attempts meet an old or a silent node.
  void TryToFinalize(Nanos until) {
    world_.After(world_.Between(0, 6 * kSeconds), [this, until] {
      if (world_.now() >= until) return;
      if (const auto door = cluster_.AnyUp()) {
        cluster_.StartAdmin(*door, {"POST", "/v1/admin/upgrade:finalize", ""},
                            [](const AdminResponse&) {});
      }
      TryToFinalize(until);
    });
  }

  // Also in the middle of moves.
  void SwitchVerification(bool full, Nanos until) {
    if (const auto door = cluster_.AnyUp()) {
      std::string body = full ? R"({"move_verify":"full")" : R"({"move_verify":"checksums")";
      if (!cluster_.options().zones.empty()) {
        body += full ? R"(,"leader_zones":["a"])" : R"(,"leader_zones":[])";
      }
      body += "}";
      cluster_.StartAdmin(*door, {"PATCH", "/v1/admin/settings", body},
                          [](const AdminResponse&) {});
    }
    world_.After(world_.Between(0, 20 * kSeconds), [this, full, until] {
      if (world_.now() < until) SwitchVerification(!full, until);
    });
  }

  // So long that sessions expire: after it, clients have to begin new ones.
  void BeSilent() {
    load_.Stop();
    world_.RunFor(700 * kSeconds);
    load_.Start();
    world_.RunFor(2 * kSeconds);
  }

  std::uint64_t MovesEnded() {
    std::map<std::string, std::uint64_t> stages = cluster_.MoveStages();
    return stages["done"] + stages["rolled_back"];
  }

  // Delays of seconds, so that moves are given up and dead nodes replaced among faults of seconds.
  // If nobody answers, the defaults stay.
  void MakeThePlacementHasty() {
    std::string body = "{\"dead_node_delay_s\":" + std::to_string(draw_.Between(3, 30));
    if (draw_.Chance(0.4)) body += ",\"move_stall_s\":" + std::to_string(draw_.Between(1, 3));
    cluster_.Admin(1, "PATCH", "/v1/admin/settings", body + "}");
  }

  std::map<std::string, std::uint64_t> Compared() {
    const AppliedChecker& applied = cluster_.network().core_checker().applied();
    std::map<std::string, std::uint64_t> compared = load_.transactions().Compared();
    compared.insert({{"values on the wire", cluster_.network().checker().chosen_seen()},
                     {"applied slots", applied.slots_compared()},
                     {"digests of rows", applied.rows_compared()},
                     {"operations judged", history_.judged()},
                     {"keys that expire", load_.expiries_judged()},
                     {"pairs written by batches", load_.pairs_judged()},
                     {"writes sent again", load_.repeats_judged()},
                     {"scans of ranges", load_.range_judge().scans_judged()},
                     {"counts and deletes of ranges", load_.range_judge().counts_judged()},
                     {"grants of a lock", load_.locks_judged()},
                     {"events of watches", watchers_.judged()},
                     {"transaction steps", applied.intents().judged()},
                     {"splits", cluster_.ranges().splits()},
                     {"younger holders aborted", holders_aborted_}});
    return compared;
  }

  SeedReport Report() {
    SeedReport report;
    report.moves = cluster_.MoveStages();
    report.seed = seed_;
    report.digest = world_.digest();
    report.events = world_.events();
    report.simulated = world_.now();
    report.loaded = loaded_;
    report.moves_ended = moves_ended_;
    report.machines = cluster_.size();
    report.shards = cluster_.options().shards;
    report.storage = cluster_.options().storage;
    report.compared = Compared();
    report.operations = history_.counts();
    report.loaded_operations = loaded_operations_;
    report.plan = plan_;
    report.faults = faults_.counts();
    report.broken = broken_;
    report.failures = world_.failures();
    report.checkpoints = world_.checkpoints();
    return report;
  }

  const std::uint64_t seed_;
  World world_;
  Random draw_;
  Cluster cluster_;
  History history_;
  Load load_;
  Watchers watchers_;
  Faults faults_;
  const MachineId machines_;
  const Nanos length_;
  const FaultPlan whole_plan_;
  const FaultPlan plan_;
  const bool lively_;
  Nanos loaded_ = 0;
  std::uint64_t moves_ended_ = 0;
  std::uint64_t loaded_operations_ = 0;
  std::uint64_t broken_ = 0;
  std::uint64_t holders_aborted_ = 0;
};

}  // namespace

std::string SeedReport::Shortfall() const {
  std::string text;
  const auto wants = [&text](std::uint64_t has, std::uint64_t least, const char* what) {
    if (has >= least) return;
    text += (text.empty() ? "" : ", ") + std::to_string(has) + " " + what;
  };
  wants(static_cast<std::uint64_t>(loaded / kSeconds), 60, "seconds");
  wants(loaded_operations, 1'000, "operations");
  wants(moves_ended, 2, "moves");
  return text;
}

// Some seeds also run a check that needs a cluster of its own, with each of its kinds in turn.
SeedReport RunSeed(const RunOptions& options) {
  constexpr std::uint64_t kPeriod = 8;
  SeedReport report = Run(options).Go();
  const std::uint64_t turn = options.seed / kPeriod;
  std::string problem;
  if (options.seed % kPeriod == 0) {
    const auto damage = static_cast<MoveDamage>(turn % kMoveDamages);
    problem = CheckDamagedMove(options.seed, damage, rebalance::MoveVerify::kChecksums);
    ++report.compared["damaged moves"];
  } else if (options.seed % kPeriod == kPeriod / 2) {
    problem = CheckBusyMove(options.seed, static_cast<BusyMoveKind>(turn % kBusyMoveKinds));
    ++report.compared["busy moves"];
  } else if (options.seed % kPeriod == 1) {
    problem = CheckReportedAvailability(options.seed).problem;
    ++report.compared["reports of availability"];
  } else if (options.seed % kPeriod == 2) {
    problem = CheckFirstWrites(options.seed);
    ++report.compared["new clusters"];
  } else if (options.seed % kPeriod == 3) {
    problem = CheckExpiryAfterOutage(options.seed, static_cast<Outage>(turn % kOutages));
    ++report.compared["expiries during an outage"];
  } else if (options.seed % kPeriod == 5 && !options.small) {
    problem = CheckSickNode(DrawSickNodeCase(options.seed), options.trace);
    ++report.compared["sick nodes"];
  } else if (options.seed % kPeriod == 6 && !options.small) {
    problem = CheckLastGoodReplica(DrawLastGoodReplicaCase(options.seed), options.trace).problem;
    ++report.compared["repairs from the last good replica"];
  } else if (options.seed % kPeriod == 7) {
    const auto before = static_cast<BeforeResume>(turn % kBeforeResumeKinds);
    problem = CheckCaughtUpResume(options.seed, before);
    ++report.compared["resumes of a caught-up watch"];
  }
  if (!problem.empty()) report.failures.push_back(std::move(problem));
  return report;
}

FaultPlan PlanOf(const RunOptions& options) { return Run(options).plan(); }

}  // namespace decree::sim

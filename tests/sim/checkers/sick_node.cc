#include "tests/sim/checkers/sick_node.h"

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <optional>

#include "tests/sim/checkers/final_checks.h"
#include "tests/sim/workload/damage_readers.h"
#include "tests/sim/workload/steady_load.h"

namespace decree::sim {
namespace {

constexpr ShardId kSickShard{0};
constexpr Nanos kSickGrace = 15 * kSeconds;
constexpr Nanos kSickJudgedFor = 8 * kSeconds;

ClusterOptions SickClusterOptions(const SickNodeCase& with) {
  ClusterOptions options{.network = {.ordered = true}, .shards = with.shards};
  options.disk_times.measured = true;
  options.blob_files = HarmsBlobs(with.sickness);
  options.workers = 1 + with.seed / 8 % 2;
  if (with.sickness == Sickness::kHangingReads) options.disk_times.read_miss = 1;
  if (HarmsFiles(with.sickness)) options.storage = Storage::kFiles;
  if (HarmsFiles(with.sickness) || with.sickness == Sickness::kHangingReads) {
    options.memory.row_cache_bytes = 0;
    options.flush_bytes = HarmsFiles(with.sickness) ? 30'000 : 1'000;
  }
  return options;
}

Nanos P99Of(std::vector<Nanos> latencies) {
  std::ranges::sort(latencies);
  return latencies.at((latencies.size() - 1) * 99 / 100);
}

class SickNodeRun {
 public:
  SickNodeRun(const SickNodeCase& with, bool trace)
      : with_(with),
        world_(with.seed, trace),
        cluster_(world_, SickClusterOptions(with)),
        load_(cluster_, with.rare_writes ? kSeconds : 150 * kMillis) {}

  ServiceLevel WithNodeOff() {
    if (!Prepare()) return {};
    cluster_.node(sick_).Crash();
    world_.RunFor(kSickGrace / 3);
    return load_.Measure(healthy_, kSickJudgedFor);
  }

  void WithFault(const ServiceLevel& off) {
    if (!Prepare()) return;
    LastingFault& fault = fault_.emplace(cluster_, with_.sickness, sick_, healthy_.back());
    IsFoundAtOnce(with_.sickness) ? InjectAndCheckRepair(fault) : fault.Inject();
    world_.RunFor(kSickGrace);
    CheckAlarms(fault.Alarms());
    CheckService(off);
    if (world_.failures().empty()) CheckApprovedStop();
    load_.Stop();
    if (with_.nodes > 3) CheckDrain();
    fault.Heal();
    if (world_.failures().empty()) CheckRecovery();
  }

  const std::vector<std::string>& failures() const { return world_.failures(); }
  MachineId sick() const { return sick_; }

 private:
  boost::json::object Ask(const char* method, const std::string& target,
                          const std::string& body = "") {
    const auto answer = cluster_.Admin(healthy_.front(), method, "/v1/admin/" + target, body);
    if (answer && answer->status < 300) return boost::json::parse(answer->body).as_object();
    world_.Fail(target + " fails: " + (answer ? answer->body : "no answer"));
    return {};
  }

  boost::json::array List(const std::string& target, const char* field) {
    const boost::json::value list = Ask("GET", target)[field];
    return list.is_array() ? list.as_array() : boost::json::array();
  }

  bool Await(const std::function<bool()>& condition, Nanos at_most) {
    for (const Nanos end = world_.now() + at_most; !condition(); world_.RunFor(kSeconds)) {
      if (world_.now() >= end) return false;
    }
    return true;
  }

  bool Votes(MachineId at, ShardId shard) {
    const auto& voters = cluster_.atlas().Begun(shard)->voters;
    return std::ranges::count(voters, cluster_.node(at).core().id(), &consensus::Member::node) > 0;
  }

  bool Prepare() {
    std::string problem = "a node does not start";
    bool formed = true;
    while (formed && cluster_.size() < with_.nodes) {
      cluster_.Add();
      formed = cluster_.WaitReady(10 * kSeconds);
    }
    world_.RunFor(kSickGrace);
    if (!formed || !cluster_.WaitSettled(60 * kSeconds, &problem)) world_.Fail(problem);
    if (HarmsBlobs(with_.sickness)) {
      load_.Fill(20, 10'000);
    } else {
      HarmsFiles(with_.sickness) ? load_.Fill(40, 1'000) : load_.Fill(4, 10);
    }
    load_.Start();
    world_.RunFor(2 * kSeconds);
    if (world_.failures().empty()) ChooseSickNode();
    return world_.failures().empty();
  }

  void ChooseSickNode() {
    const MachineId leader = cluster_.LeaderOf(kSickShard).value_or(1);
    MachineId follower = 0;
    MachineId other = 0;
    for (const MachineId at : cluster_.Members()) {
      if (at != leader) (Votes(at, kSickShard) ? follower : other) = at;
    }
    const MachineId source = world_.random().Chance(0.5) ? leader : follower;
    const std::array nodes{leader, follower, cluster_.LeaderOf(kPlacementShard).value_or(1), source,
                           other};
    sick_ = nodes.at(static_cast<std::size_t>(with_.role));
    if (HarmsFiles(with_.sickness) && !Votes(sick_, kSickShard)) sick_ = follower;
    healthy_ = cluster_.Members();
    std::erase(healthy_, sick_);
    if (with_.role < SickRole::kMoveSource) return;
    Ask("POST", "moves",
        serialize(boost::json::object{{"shard", 0}, {"from", source}, {"to", other}}));
  }

  // Without the load, whose requests would meet the damage and stop the replica.
  void InjectAndCheckRepair(LastingFault& fault) {
    load_.Stop();
    fault.Inject();
    world_.RunFor(kSickGrace);
    load_.Start();
    if (Votes(sick_, kSickShard) && CountRepairs(cluster_, sick_) == 0)
      world_.Fail("the damaged replica is not repaired in time");
  }

  // The disk of a node without a replica is not used, so its faults cannot show.
  void CheckAlarms(const std::set<std::string>& kinds) {
    const bool unused = with_.shards == 1 && !Votes(sick_, kSickShard);
    bool raised = kinds.empty() || (unused && with_.sickness >= Sickness::kSlowDisk &&
                                    with_.sickness <= Sickness::kHangingReads);
    for (boost::json::value& value : List("cluster", "alarms")) {
      boost::json::object& alarm = value.as_object();
      if (!alarm["move"].is_null() || alarm["kind"] == "replicas_differ" ||
          alarm["kind"] == "copy_repeated")
        continue;
      if (alarm["node"] != sick_ && alarm["peer"] != sick_)
        world_.Fail("an alarm blames a healthy node: " + serialize(alarm["reason"]));
      raised = raised || kinds.contains(alarm["kind"].as_string().c_str());
    }
    if (!raised) world_.Fail("no alarm names the fault");
  }

  void ExpectNoFailure(const ServiceLevel& level, const std::string& when) {
    if (level.failures.empty()) return;
    world_.Fail(std::to_string(level.failures.size()) + " requests failed " + when + ", first " +
                level.failures.front());
  }

  void CheckService(const ServiceLevel& off) {
    std::map<ShardId, std::set<std::uint64_t>> rounds;
    cluster_.network().core_checker().on_step = [&](ReplicaKey key, const auto& replica,
                                                    const consensus::Output& output) {
      if (output.leadership_changed && replica.ReadyLeader() && replica.promised().round > 1)
        rounds[key.shard].insert(replica.promised().round);
    };
    const ServiceLevel level = load_.Measure(healthy_, kSickJudgedFor);
    cluster_.network().core_checker().on_step = nullptr;
    ExpectNoFailure(level, "after the grace time");
    for (const auto& [shard, won] : rounds) {
      if (won.size() > 2) world_.Fail("shard " + ToString(shard) + " keeps changing its leader");
    }
    for (const auto kind : {&ServiceLevel::puts, &ServiceLevel::gets}) {
      // Gets that all are local take no simulated time, so puts set the scale for both.
      const Nanos usual = std::max(P99Of(off.*kind), P99Of(off.puts));
      if (P99Of(level.*kind) <= 2 * usual + 5 * kMillis) continue;
      world_.Fail(std::string(kind == &ServiceLevel::puts ? "put" : "get") + " p99 is " +
                  std::to_string(P99Of(level.*kind) / kMicros) + " us, against " +
                  std::to_string(usual / kMicros) + " with the node off");
    }
    if (with_.sickness <= Sickness::kOneWayLink)
      ExpectNoFailure(load_.Measure({sick_}, 2 * kSeconds), "at the cut link");
  }

  // The shards may then depend on a node that is slow, so they only have to accept a write.
  void CheckApprovedStop() {
    const MachineId stopped = healthy_.at(world_.random().Below(healthy_.size()));
    if (Ask("GET", "nodes:check-stop?nodes=" + std::to_string(stopped))["safe"] != true) return;
    load_.Stop();
    cluster_.node(stopped).Crash();
    world_.RunFor(kSickGrace / 3);
    const MachineId at = stopped == healthy_.front() ? healthy_.back() : healthy_.front();
    for (std::size_t shard = 0; shard < std::min(with_.shards, 8U); ++shard) {
      if (cluster_.Put(at, load_.keys().at(shard), "v", 15s).code != Errc::kOk)
        world_.Fail("a put fails after the approved stop of node " + std::to_string(stopped));
    }
    cluster_.BootAll();
    world_.RunFor(kSickGrace / 3);
  }

  void CheckDrain() {
    const std::string node = "nodes/" + std::to_string(sick_);
    Ask("POST", node + ":drain");
    const auto drained = [&] {
      const boost::json::array nodes = List("nodes", "nodes");
      return nodes.empty() || nodes.at(sick_ - 1).at("state") == "drained";
    };
    if (!Await(drained, 120 * kSeconds))
      world_.Fail("the drain does not end: " + serialize(List("cluster", "alarms")));
    Ask("POST", node + ":undrain");
  }

  void CheckRecovery() {
    // Damage that no request has met is left to the comparison.
    if (HarmsFiles(with_.sickness)) Ask("POST", "shards/0:check");
    world_.RunFor(kSickGrace / 3);
    if (!Await([&] { return List("cluster", "alarms").empty(); }, 150 * kSeconds))
      return world_.Fail("an alarm stays: " + serialize(List("cluster", "alarms")));
    const auto leads = [&] {
      const boost::json::array nodes = List("nodes", "nodes");
      return nodes.empty() || nodes.at(sick_ - 1).at("leaders") != 0;
    };
    if (with_.shards >= 8 && !Await(leads, 150 * kSeconds)) world_.Fail("it never leads again");
    std::string problem;
    if (!cluster_.WaitSettled(90 * kSeconds, &problem)) return world_.Fail(problem);
    CheckDigests(cluster_, 10 * kSeconds);
    CheckLeasesReturn();
  }

  void CheckLeasesReturn() {
    std::set<ReplicaId> leased;
    cluster_.network().core_checker().on_step = [&](ReplicaKey key, const auto& replica,
                                                    const auto& /*output*/) {
      if (key.shard == kSickShard && (replica.LeaseUntil() || replica.ReadLeaseUntil()))
        leased.insert(key.replica);
    };
    load_.Start();
    if (!Await([&] { return leased.size() >= 3; }, 40 * kSeconds))
      world_.Fail("not all replicas read locally again");
    cluster_.network().core_checker().on_step = nullptr;
    ExpectNoFailure(load_.Measure(cluster_.Members(), kSeconds), "after the healing");
  }

  const SickNodeCase with_;
  World world_;
  Cluster cluster_;
  SteadyLoad load_;
  std::optional<LastingFault> fault_;
  MachineId sick_ = 0;
  std::vector<MachineId> healthy_;
};

}  // namespace

SickNodeCase DrawSickNodeCase(std::uint64_t seed) {
  Random random(seed ^ 0x7369636b);
  SickNodeCase with{seed, static_cast<Sickness>(random.Below(kSicknesses)),
                    static_cast<SickRole>(random.Below(5))};
  with.nodes = with.role >= SickRole::kMoveSource || random.Chance(0.3) ? 5 : 3;
  with.shards = random.Chance(0.5) ? 1 : 8;
  if (HarmsFiles(with.sickness)) with.shards = std::min(with.shards, 2U);  // files are slow
  if (random.Chance(0.08) && !HarmsFiles(with.sickness)) with.shards = 64;
  with.rare_writes = random.Chance(0.5);
  return with;
}

std::string CheckSickNode(const SickNodeCase& with, bool trace) {
  const ServiceLevel off = SickNodeRun(with, false).WithNodeOff();
  SickNodeRun run(with, trace);
  run.WithFault(off);
  if (run.failures().empty()) return {};
  constexpr std::array kSickRoles = {"leader", "lease holder", "placement leader",
                                     "source of a move", "target of a move"};
  return NameOf(with.sickness) + " at node " + std::to_string(run.sick()) + " of " +
         std::to_string(with.nodes) + " (" + kSickRoles.at(static_cast<std::size_t>(with.role)) +
         ", " + std::to_string(with.shards) + " shards, " +
         (with.rare_writes ? "rare" : "frequent") + " writes): " + run.failures().front();
}

}  // namespace decree::sim

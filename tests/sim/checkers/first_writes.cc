#include "tests/sim/checkers/first_writes.h"

#include <algorithm>

#include "tests/sim/checkers/final_checks.h"
#include "tests/sim/env/cluster.h"

namespace decree::sim {
namespace {

class FirstWrites {
 public:
  explicit FirstWrites(std::uint64_t seed)
      : random_(seed),
        machines_(static_cast<MachineId>(random_.Chance(0.5) ? 3 : random_.Between(4, 6))),
        world_(seed),
        cluster_(world_, DrawOptions()) {}

  std::string Check() {
    while (cluster_.size() < machines_) cluster_.Add(machines_);
    for (std::uint64_t crashes = random_.Below(4); crashes > 0; --crashes) CrashOne();
    if (WriteFirstKey()) LoseOne();
    if (world_.failures().empty()) return {};
    return "a new cluster of " + std::to_string(machines_) + " nodes: " + world_.failures().front();
  }

 private:
  ClusterOptions DrawOptions() {
    ClusterOptions options;
    options.shards = 1U << random_.Below(3);
    options.disks = random_.Between(1, 2);
    if (random_.Chance(0.5)) options.replicas = std::min<std::uint32_t>(machines_, 5);
    if (random_.Chance(0.3)) options.zones = "aabcbc";
    if (random_.Chance(0.3)) options.network.loss = 0.03;
    if (random_.Chance(0.25)) options.storage = Storage::kFiles;
    return options;
  }

  Machine& AnyMachine() {
    return cluster_.node(static_cast<MachineId>(random_.Between(1, machines_)));
  }

  // A node writes its shells and its identity right after a response, so half of the crashes are
  // timed by one.
  void CrashOne() {
    Machine& machine = AnyMachine();
    bool answered = false;
    if (random_.Chance(0.5)) {
      cluster_.network().on_send = [&](MachineId to, const Frame& frame) {
        answered = answered || (to == machine.id() && frame.kind == FrameKind::kResponse);
      };
    }
    world_.RunUntil([&] { return answered; }, world_.Between(0, 600 * kMillis));
    cluster_.network().on_send = nullptr;
    machine.CrashInDiskCall(random_.Between(1, 40));
    world_.RunFor(Machine::kLongestDying);
    world_.After(world_.Between(0, 2 * kSeconds), [&machine] { machine.Boot(); });
  }

  bool WriteFirstKey() {
    world_.RunUntil([this] { return !cluster_.Up().empty(); }, 30 * kSeconds);
    const std::optional<MachineId> at = cluster_.AnyUp();
    return Expect(at && cluster_.Put(*at, "first", "v", 20s).code == Errc::kOk,
                  "it takes no write");
  }

  void LoseOne() {
    Machine& lost = AnyMachine();
    lost.KeepOff(true);
    lost.Crash();
    const auto others_serve = [this] { return cluster_.Up().size() + 1 == machines_; };
    if (!Expect(world_.RunUntil(others_serve, 30 * kSeconds), "the others do not serve")) return;
    const MachineId at = *cluster_.AnyUp();
    ExpectUsable(at);
    const bool wiped = random_.Chance(0.6);
    for (std::size_t disk = 0; wiped && disk < lost.disks(); ++disk) lost.ReplaceDisk(disk);
    lost.KeepOff(false);
    lost.Boot();
    if (!Expect(cluster_.WaitReady(30 * kSeconds), "the lost node does not return")) return;
    Expect(lost.core().cluster() == cluster_.node(at).core().cluster(), "there are two clusters");
    Expect((lost.core().id().value > machines_) == wiped, "the node returns under the wrong id");
    // Until its former ID is a suspect, the cluster looks settled. A move that begins then waits
    // for that voter until it is called dead.
    if (wiped) world_.RunFor(node::NodeConfig().suspect_after.count() + kSeconds);
    std::string problem;
    if (!cluster_.WaitSettled(120 * kSeconds, &problem)) return world_.Fail(problem);
    ExpectUsable(lost.id());
    CheckDigests(cluster_, 10 * kSeconds);
  }

  void ExpectUsable(MachineId at) {
    Expect(cluster_.Get(at, "first", 20s).read.value == "v", "the first write is lost");
    for (std::uint32_t shard = 0; shard < cluster_.options().shards; ++shard) {
      Expect(cluster_.Put(at, cluster_.KeyOf(ShardId{shard}), "v", 20s).code == Errc::kOk,
             "shard " + std::to_string(shard) + " takes no write");
    }
    for (int attempt = 0; attempt < 8; ++attempt) {
      const auto answer =
          cluster_.Admin(at, "PATCH", "/v1/admin/settings", R"({"dead_node_delay_s":1})");
      if (answer && answer->status == 200) return;
      world_.RunFor(500 * kMillis);
    }
    world_.Fail("the placement group takes no change");
  }

  bool Expect(bool holds, const std::string& otherwise) {
    if (!holds) world_.Fail(otherwise);
    return holds;
  }

  Random random_;
  const MachineId machines_;
  World world_;
  Cluster cluster_;
};

}  // namespace

std::string CheckFirstWrites(std::uint64_t seed) { return FirstWrites(seed).Check(); }

}  // namespace decree::sim

#include "tests/sim/checkers/late_expiry.h"

#include <memory>
#include <vector>

#include "kv/routing/key_scan.h"
#include "tests/sim/env/cluster.h"

namespace decree::sim {
namespace {

constexpr char kExpiringKey[] = "ttl";

std::vector<Operation> ReadsOfExpiringKey() {
  const BatchOp get{.kind = BatchOpKind::kGet, .key = kExpiringKey};
  return {{.key = kExpiringKey, .timeout = 10s},
          ToOperation(KeyRange{.prefix = kExpiringKey}, 10s),
          {.kind = OperationKind::kBatch, .ops = {get}, .timeout = 10s}};
}

// Asks each machine in every way, as soon as it runs.
void ExpectExpired(Cluster& cluster, const std::vector<MachineId>& machines) {
  World& world = cluster.world();
  const auto open = std::make_shared<int>(0);
  const auto judge = [&world, open](const OperationResult& result) {
    --*open;
    if (result.code != Errc::kOk && result.code != Errc::kNotFound) {
      world.Fail("a read after the outage failed: " + result.detail);
    }
    const bool in_batch = !result.command.ops.empty() && result.command.ops[0].version != 0;
    if (result.read.version != 0 || !result.scan.rows.empty() || in_batch) {
      world.Fail("a read found a key whose TTL had run out");
    }
  };
  for (const MachineId id : machines) {
    if (!world.RunUntil([&] { return cluster.node(id).started(); }, 10 * kSeconds)) {
      return world.Fail("a machine does not start");
    }
    for (const Operation& read : ReadsOfExpiringKey()) {
      ++*open;
      cluster.Start(id, read, judge);
    }
  }
  const auto read_directly = [&] {
    for (const MachineId id : machines) {
      const node::DirectReader reader = cluster.node(id).core().reader();
      const auto row = reader.Get(kExpiringKey, Consistency::kLinearizable);
      if ((row && row->version != 0) || reader.Count({.prefix = kExpiringKey}) > 0U)
        world.Fail("a direct read found a key whose TTL had run out");
    }
    return *open == 0;
  };
  if (!world.RunUntil(read_directly, 20 * kSeconds)) world.Fail("a read was never answered");
}

}  // namespace

std::string CheckExpiryAfterOutage(std::uint64_t seed, Outage outage) {
  World world(seed);
  Random& random = world.random();
  ClusterOptions options{.shards = 2};
  options.consensus.leases = random.Chance(0.7);
  options.consensus.sleep_after = outage == Outage::kSleep ? 200ms : 10s;
  Cluster cluster(world, options);
  for (int left = random.Chance(0.5) ? 1 : 3; left > 0; --left) {
    cluster.Add();
    if (!cluster.WaitReady(10 * kSeconds)) return "the cluster does not form";
  }
  if (std::string problem; !cluster.WaitSettled(60 * kSeconds, &problem)) return problem;
  Operation put{OperationKind::kPut, kExpiringKey, "v"};
  put.ttl_ms = 2'000;
  if (cluster.Do(1, put).code != Errc::kOk) return "a put with a TTL failed";
  // The TTL may end just before the outage does.
  const Nanos length = 2'005 * kMillis + (random.Chance(0.5) ? 0 : world.Between(0, 9 * kSeconds));
  for (const MachineId id : cluster.Members()) {
    if (outage == Outage::kCrash) cluster.node(id).Crash();
    if (outage == Outage::kStop) cluster.node(id).StopCleanly(100 * kMillis);
    if (outage == Outage::kPause) cluster.node(id).Pause(length + 1);
  }
  world.RunFor(length);
  cluster.BootAll();
  ExpectExpired(cluster, cluster.Members());
  const auto leader = cluster.LeaderOf(cluster.ranges().Locate(kExpiringKey));
  if (leader && cluster.size() > 1) {  // its successor's clock says that the key still lives
    cluster.node(*leader).Crash();
    for (const MachineId id : cluster.Up()) cluster.node(id).JumpWall(-900);
    ExpectExpired(cluster, cluster.Up());
  }
  return world.failures().empty() ? "" : world.failures().front();
}

}  // namespace decree::sim

#include "tests/sim/checkers/last_good_replica.h"

#include <algorithm>
#include <array>
#include <map>
#include <vector>

#include "kv/base/scope.h"
#include "kv/state/kv_rows.h"
#include "server/node/common/node_rpc.h"
#include "tests/sim/checkers/final_checks.h"
#include "tests/sim/workload/damage_readers.h"

namespace decree::sim {
namespace {

constexpr ShardId kRepairedShard{0};
constexpr const char* kDamagedKey = "damaged";
constexpr Nanos kDamagedKeyTtl = 8 * kSeconds;

bool NeedsFiles(DamageFinder finder) {
  return finder == DamageFinder::kCompaction || finder == DamageFinder::kOpen;
}

// Rows are flushed soon and never cached, so that each use of a key reads the disk.
ClusterOptions LastGoodReplicaOptions(const LastGoodReplicaCase& with) {
  ClusterOptions options{.shards = 1, .replicas = std::max(with.nodes, 3U), .flush_bytes = 2'000};
  if (NeedsFiles(with.finder)) options.storage = Storage::kFiles;
  options.memory.row_cache_bytes = options.memory.head_cache_bytes = 0;
  if (with.seed % 2 == 0) options.inline_snapshot_bytes = 0;
  return options;
}

class LastGoodReplicaRun {
 public:
  LastGoodReplicaRun(const LastGoodReplicaCase& with, bool trace)
      : with_(with), world_(with.seed, trace), cluster_(world_, LastGoodReplicaOptions(with)) {}

  RepairOutcome Go() {
    Form();
    if (passes()) Write();
    if (passes()) Damage();
    const Nanos took = passes() ? AwaitRepairs() : 0;
    if (passes()) CheckData();
    return {passes() ? "" : NameOf(with_) + ": " + world_.failures().front(), took};
  }

 private:
  bool passes() const { return world_.failures().empty(); }

  void Form() {
    std::string problem = "a node does not start";
    bool formed = true;
    while (formed && cluster_.size() < with_.nodes) {
      cluster_.Add();
      formed = cluster_.WaitReady(10 * kSeconds);
    }
    world_.RunFor(10 * kSeconds);  // a cluster counts as settled without its learners
    if (!formed || !cluster_.WaitSettled(60 * kSeconds, &problem)) return world_.Fail(problem);
    cluster_.Admin(1, "PATCH", "/v1/admin/settings", R"({"rebalance":"off"})");
    leader_ = cluster_.LeaderOf(kRepairedShard).value_or(1);
    for (const consensus::Member& voter : cluster_.atlas().Begun(kRepairedShard)->voters) {
      if (voter.node == cluster_.node(leader_).core().id()) leader_replica_ = voter.id;
    }
    damaged_ = cluster_.Members();
    std::erase(damaged_, leader_);
    good_ = damaged_.at(world_.random().Below(damaged_.size()));
    std::erase(damaged_, good_);
    damaged_.insert(damaged_.begin(), leader_);
  }

  void Put(const std::string& key, Nanos ttl = 0) {
    Operation put{.kind = OperationKind::kPut, .key = key, .timeout = 5s};
    put.value = std::to_string(world_.now());
    while (put.value.size() < 400) put.value += std::to_string(world_.random().Next());
    put.ttl_ms = static_cast<std::uint64_t>(ttl / kMillis);
    if (cluster_.Do(leader_, put).code != Errc::kOk) world_.Fail("the put of " + key + " fails");
    if (ttl == 0) acknowledged_[key] = put.value;
  }

  void Write() {
    expires_at_ = world_.now() + kDamagedKeyTtl;
    Put(kDamagedKey, with_.finder == DamageFinder::kExpiry ? kDamagedKeyTtl : 0);
    damaged_row_ = store::DataKey(kDamagedKey);
    if (const WallMs expiry = cluster_.Get(leader_, kDamagedKey).read.expires_at_ms)
      damaged_row_ = store::ExpiryKey(expiry, kDamagedKey);
    for (int i = 0; i < 30; ++i) Put("early" + std::to_string(i));
    world_.RunFor(kSeconds);
    if (with_.missed_writes > 0) cluster_.node(good_).Crash();
    for (int i = 0; i < with_.missed_writes; ++i) Put("missed" + std::to_string(i));
    world_.RunFor(kSeconds);
    for (MachineId i = 0; with_.voters_down && i < (with_.nodes - 1) / 2; ++i) {
      down_.push_back(damaged_.back());
      damaged_.pop_back();
    }
  }

  void KeepWriting() {
    const std::string key = "steady" + std::to_string(world_.now());
    const std::string value = key + std::string(400, 'v');
    const auto done = writing_.Guard([this, key, value](const OperationResult& result) {
      if (result.code == Errc::kOk) acknowledged_[key] = value;
    });
    if (cluster_.node(leader_).started())
      cluster_.Start(leader_, {.kind = OperationKind::kPut, .key = key, .value = value}, done);
    world_.After(40 * kMillis, writing_.Guard([this] { KeepWriting(); }));
  }

  // The voters go down and the good replica returns only afterwards, so that it learns nothing
  // from a replica that is about to stop.
  void Damage() {
    for (const MachineId at : damaged_) DamageAt(cluster_.node(at));
    if (with_.finder == DamageFinder::kExpiry) world_.RunFor(expires_at_ - world_.now());
    if (with_.slow_links) {
      cluster_.network().Slow(LinksOf(good_, true, true, with_.nodes), 50 * kMillis);
      KeepWriting();
    }
    detected_at_ = world_.now();
    Find();
    world_.RunFor(200 * kMillis);
    for (const MachineId at : down_) cluster_.node(at).Crash();
    if (!cluster_.node(good_).up()) cluster_.node(good_).Boot();
  }

  void DamageAt(Machine& machine) {
    SimDisk& disk = machine.disk(0);
    const bool at_open = with_.finder == DamageFinder::kOpen;
    const FileDamage damage = at_open ? FileDamage::kMissing : FileDamage::kFlippedBit;
    if (at_open) machine.Crash();
    const bool done = NeedsFiles(with_.finder) ? disk.DamageFiles(kRepairedShard, ".sst", damage)
                                               : disk.DamageRow(kRepairedShard, damaged_row_);
    if (!done) world_.Fail("there is nothing to damage");
  }

  void Find() {
    const auto ignore = [](const auto&) {};
    if (with_.finder == DamageFinder::kApply) {
      const BatchOp touch{.kind = BatchOpKind::kTouch, .key = kDamagedKey, .ttl_ms = 3'600'000};
      cluster_.Start(leader_, {.kind = OperationKind::kBatch, .ops = {touch}}, ignore);
    }
    for (const MachineId at : damaged_) {
      if (with_.finder == DamageFinder::kOpen) cluster_.node(at).Boot();
      if (with_.finder == DamageFinder::kRead) ReadAt(at, kDamagedKey);
    }
    if (with_.finder == DamageFinder::kCompaction) WriteUntilCompaction();
  }

  // Only automatic compactions run in the simulator. A good replica that is off misses these writes
  // too.
  void WriteUntilCompaction() {
    if (!with_.slow_links) KeepWriting();
    const auto is_found = [&] {
      const node::StatusRequest request{{kRepairedShard, leader_replica_}};
      const auto response =
          cluster_.Ask(leader_, MakeCall<Method::kReplicaStatus>(kRepairedShard, 1000, request));
      const auto status = DecodeResponse<Method::kReplicaStatus>(response.value_or(RpcResponse()));
      return (status && !status->problem.empty()) || CountRepairs(cluster_, leader_) > 0;
    };
    for (const Nanos end = world_.now() + 30 * kSeconds; !is_found(); world_.RunFor(20 * kMillis)) {
      if (world_.now() > end) return world_.Fail("no compaction meets the damage");
      detected_at_ = world_.now();
    }
  }

  // From the machine's own replica only.
  Result<ReadResult> ReadAt(MachineId at, const std::string& key) {
    const ReadRequest read{key, Consistency::kStale};
    const auto response = cluster_.Ask(at, MakeCall<Method::kRead>(kRepairedShard, 1000, read));
    if (!response || response->code != Errc::kOk) return Errc::kUnavailable;
    return DecodeResponse<Method::kRead>(*response);
  }

  // A follower that falls behind may get a transfer before it ever reads its damaged row.
  bool HasNewRows(MachineId at) {
    if (CountRepairs(cluster_, at) > 0) return true;
    return !NeedsFiles(with_.finder) && !cluster_.node(at).disk(0).HasDamagedRow(kRepairedShard);
  }

  Nanos AwaitRepairs() {
    for (const MachineId at : damaged_) {
      while (!HasNewRows(at) && passes()) {
        if (world_.now() - detected_at_ > kRepairTarget)
          world_.Fail("the replica on node " + std::to_string(at) + " is not repaired in time");
        world_.RunFor(50 * kMillis);
      }
    }
    return world_.now() - detected_at_;
  }

  void CheckData() {
    Put("later");
    writing_.Cancel();
    if (world_.now() - detected_at_ > kRepairTarget) world_.Fail("the shard serves again too late");
    world_.RunFor(2 * kSeconds);
    for (const MachineId at : cluster_.Up()) {
      for (const auto& [key, value] : acknowledged_) {
        const Result<ReadResult> read = ReadAt(at, key);
        if (read && read->value == value) continue;
        return world_.Fail("node " + std::to_string(at) + " lacks the acknowledged key " + key);
      }
    }
    if (down_.empty()) CheckDigests(cluster_, 10 * kSeconds);
  }

  const LastGoodReplicaCase with_;
  World world_;
  Cluster cluster_;
  MachineId leader_ = 0;
  ReplicaId leader_replica_;
  MachineId good_ = 0;
  std::vector<MachineId> damaged_;  // the leader first
  std::vector<MachineId> down_;
  std::map<std::string, std::string> acknowledged_;
  std::string damaged_row_;
  Scope writing_;
  Nanos expires_at_ = 0;
  Nanos detected_at_ = 0;  // or a moment earlier
};

}  // namespace

std::string NameOf(const LastGoodReplicaCase& with) {
  constexpr std::array<const char*, kDamageFinders> kFinderNames = {"Read", "Apply", "Compaction",
                                                                    "Expiry", "Open"};
  return kFinderNames.at(static_cast<std::size_t>(with.finder)) + std::string("_") +
         std::to_string(with.nodes) + "Nodes_" + std::to_string(with.missed_writes) + "Behind" +
         (with.voters_down ? "_VotersDown" : "") + (with.slow_links ? "_SlowLinks" : "");
}

LastGoodReplicaCase DrawLastGoodReplicaCase(std::uint64_t seed) {
  Random random(seed ^ 0x6c617374);
  LastGoodReplicaCase with{seed, static_cast<DamageFinder>(random.Below(kDamageFinders))};
  with.nodes = std::array{2U, 3U, 5U}.at(random.Below(3));
  with.missed_writes = static_cast<int>(random.Below(random.Chance(0.5) ? 3 : 100));
  with.voters_down = with.nodes > 2 && random.Chance(0.5);
  with.slow_links = random.Chance(0.3);
  return with;
}

RepairOutcome CheckLastGoodReplica(const LastGoodReplicaCase& with, bool trace) {
  return LastGoodReplicaRun(with, trace).Go();
}

}  // namespace decree::sim

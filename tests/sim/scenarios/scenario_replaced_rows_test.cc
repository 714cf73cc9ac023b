// A read snapshot is held across each event that replaces or removes a replica's rows. It keeps its
// instant or ends with snapshot_expired, and the event finishes although it is never released.
#include <gmock/gmock.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "kv/routing/read_snapshots.h"
#include "kv/state/kv_rows.h"
#include "rebalance/move/move_rpc.h"
#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

class ReplacedRowsScenarioTest : public ScenarioTest, public testing::WithParamInterface<Storage> {
 protected:
  static constexpr int kKeys = 40;
  static constexpr ShardId kShard{0};

  // The old values are then in tables, and a follower holds the snapshot.
  void FormAndHold(MachineId machines, ClusterOptions options = {}) {
    options.shards = 1;
    options.storage = GetParam();
    options.flush_bytes = 500;
    options.memory.row_cache_bytes = 0;
    Form(machines, options);
    world_.RunFor(10 * kSeconds);  // the placement group gets its voters
    Patch(R"({"rebalance":"off"})");
    holder_ = leader_ = AwaitLeader(0);
    replica_ = ReplicaOn(holder_, 0);
    PutAll("old");
    const OperationResult taken =
        cluster_->Do(holder_, TakeSnapshotOperation({.ttl_ms = 3'600'000}, 5s));
    ASSERT_EQ(taken.code, Errc::kOk) << taken.detail;
    snapshot_ = taken.snapshot;
    ASSERT_THAT(snapshot_->Nodes(), testing::ElementsAre(NodeId{holder_}));
    for (const consensus::Member& voter : VotersOf(0)) {
      if (voter.node.value != holder_) leader_ = static_cast<MachineId>(voter.node.value);
    }
    Admin("POST", "shards/0:transfer-leader", R"({"to":)" + std::to_string(leader_) + "}");
    ASSERT_EQ(AwaitLeader(0), leader_);
    PutAll("new");
    ExpectInstant();
  }
  void PutAll(const std::string& value) {
    for (int i = 0; i < kKeys; ++i) {
      ASSERT_EQ(cluster_->Put(leader_, "k" + std::to_string(i), value, 10s).code, Errc::kOk);
      world_.RunFor(10 * kMillis);  // so that no follower lags
    }
    world_.RunFor(2 * kSeconds);
  }

  OperationResult Scan() {
    Operation scan = ToOperation({.prefix = "k"}, 5s);
    scan.snapshot = snapshot_;
    return cluster_->Do(leader_, scan);
  }
  static void ExpectOld(const OperationResult& page) {
    ASSERT_EQ(page.code, Errc::kOk) << page.detail;
    EXPECT_EQ(page.scan.rows.size(), kKeys);
    EXPECT_THAT(page.scan.rows, testing::Each(testing::Field(&ScanRow::value, "old")));
  }
  void ExpectInstant() { ExpectOld(Scan()); }
  void ExpectEnded() { EXPECT_EQ(Scan().code, Errc::kSnapshotExpired); }
  // Reads the snapshot all the while.
  void AwaitEvent(const std::function<bool()>& finished) {
    const Nanos end = world_.now() + 90 * kSeconds;
    while (!finished() && !HasFailure()) {
      ASSERT_LT(world_.now(), end) << "the event does not finish";
      if (const OperationResult page = Scan(); page.code != Errc::kSnapshotExpired) ExpectOld(page);
      world_.RunFor(50 * kMillis);
    }
  }
  // The final checks also find rows that should have been removed.
  void ReleaseAndExpectAllIsWell() {
    cluster_->Do(leader_, ReleaseSnapshotOperation(snapshot_));
    ExpectAllIsWell();
  }

  boost::json::value Admin(const char* method, const std::string& target,
                           const std::string& body = "") {
    const auto answer = cluster_->Admin(leader_, method, "/v1/admin/" + target, body);
    return answer && answer->status < 300 ? boost::json::parse(answer->body) : nullptr;
  }
  bool Shows(const std::string& target, const std::string& pointer,
             const boost::json::value& wanted) {
    boost::system::error_code missing;
    const boost::json::value answer = Admin("GET", target);
    const boost::json::value* const found = answer.find_pointer(pointer, missing);
    return found != nullptr && *found == wanted;
  }
  Result<rebalance::ReplicaStatus> HoldersStatus() {
    const auto response = cluster_->Ask(
        holder_, MakeCall<Method::kReplicaStatus>(kShard, 1000, {.key = {kShard, replica_}}));
    return DecodeResponse<Method::kReplicaStatus>(response.value());
  }
  bool HolderIsCurrent() {
    const auto held = HoldersStatus();
    const auto led = cluster_->Status(leader_, kShard);
    return held && led && held->has_snapshot && held->problem.empty() &&
           held->applied == led->applied;
  }
  std::size_t HoldersDisk() {
    return cluster_->node(holder_).disk(0).HasRows({kShard, replica_}) ? 0 : 1;
  }
  void Move(MachineId from, MachineId to, const std::string& more = "") {
    const auto answer = cluster_->Admin(leader_, "POST", "/v1/admin/moves",
                                        R"({"shard":0,"from":)" + std::to_string(from) +
                                            R"(,"to":)" + std::to_string(to) + more + "}");
    ASSERT_EQ(answer.value().status, 202U) << answer->body;
    AwaitEvent([&] { return StageOf(answer->location) == "done"; });
  }

  MachineId leader_ = 0;
  MachineId holder_ = 0;
  ReplicaId replica_;  // that the snapshot reads
  std::shared_ptr<const ReadSnapshotId> snapshot_;
};

TEST_P(ReplacedRowsScenarioTest, ARepairInPlaceEndsIt) {
  FormAndHold(3);
  SimDisk& disk = cluster_->node(holder_).disk(0);
  ASSERT_TRUE(disk.DamageRow(kShard, store::DataKey("k1")) ||
              disk.DamageFiles(kShard, ".sst", FileDamage::kShort));
  Admin("POST", "shards/0:check");
  Admin("POST", "compact");  // the check may have read cached blocks
  AwaitEvent([&] { return !HoldersStatus().value().problem.empty(); });
  AwaitEvent([&] { return HolderIsCurrent(); });
  EXPECT_EQ(ReplicaOn(holder_, 0), replica_);
  ExpectEnded();
  ExpectAllIsWell();
}

TEST_P(ReplacedRowsScenarioTest, ACopyForALaggingReplicaEndsIt) {
  FormAndHold(
      3, {.kept_log_bytes = 8'000, .log_archive_bytes = 0, .memory = {.log_tail_bytes = 8'000}});
  const Links links = LinksOf(holder_, true, true, cluster_->size());
  cluster_->network().Cut(links);
  for (int round = 0; round < 12; ++round) PutAll("newer");
  cluster_->network().Heal(links);
  AwaitEvent([&] { return HolderIsCurrent(); });
  ExpectEnded();
  ExpectAllIsWell();
}

TEST_P(ReplacedRowsScenarioTest, ItOutlivesAMoveAwayAndBack) {
  FormAndHold(4);
  const MachineId spare = MachineWithout(0);
  Move(holder_, spare);
  PutAll("newer");
  ExpectInstant();
  Move(spare, holder_);
  ExpectInstant();
  ReleaseAndExpectAllIsWell();
}

TEST_P(ReplacedRowsScenarioTest, ItOutlivesAMoveBetweenDisks) {
  FormAndHold(3, {.disks = 2});
  Move(holder_, holder_, R"(,"to_disk":)" + std::to_string(1 - HoldersDisk()));
  PutAll("newer");
  ExpectInstant();
  ReleaseAndExpectAllIsWell();
}

// The compaction is the one step that waits for the release (X28).
TEST_P(ReplacedRowsScenarioTest, ItOutlivesASplitAndItsSweep) {
  FormAndHold(3, {.splits = true});
  world_.RunFor(5 * kSeconds);
  ASSERT_TRUE(Admin("POST", "shards/0:split").is_object());
  AwaitEvent([&] { return cluster_->ranges().splits() == 1; });
  PutAll("newer");
  AwaitEvent([&] { return Shows("cluster", "/shards_sweeping", 0); });
  Admin("POST", "compact");
  world_.RunFor(20 * kSeconds);
  ExpectInstant();
  ReleaseAndExpectAllIsWell();
  EXPECT_TRUE(WaitUntil([&] { return Shows("cluster", "/shards_compacting", 0); }, 60 * kSeconds));
}

TEST_P(ReplacedRowsScenarioTest, ItOutlivesTheDrainAndRemovalOfItsDisk) {
  FormAndHold(3, {.disks = 2});
  const std::string node = "nodes/" + std::to_string(holder_);
  const std::string disk = R"({"disk":)" + std::to_string(HoldersDisk()) + "}";
  ASSERT_TRUE(Admin("POST", node + ":drain-disk", disk).is_object());
  AwaitEvent([&] { return Admin("POST", node + ":remove-disk", disk).is_object(); });
  PutAll("newer");
  ExpectInstant();
  ReleaseAndExpectAllIsWell();
}

TEST_P(ReplacedRowsScenarioTest, TheFailureOfItsDiskEndsIt) {
  FormAndHold(3, {.disks = 2});
  cluster_->node(holder_).disk(HoldersDisk()).FailSyncs();
  PutAll("newer");
  AwaitEvent([&] { return ReplicaOn(holder_, 0) > replica_; });
  ExpectEnded();
  ExpectAllIsWell();
}

TEST_P(ReplacedRowsScenarioTest, ItOutlivesTheRestoreOfAnotherNodeButNotOfItsOwn) {
  FormAndHold(3);
  const auto restore = [&](MachineId id) {
    const ReplicaId replica = ReplicaOn(id, 0);
    const auto backup = cluster_->node(id).disk(0).BackUp();
    PutAll("newer");
    cluster_->node(id).Crash();
    cluster_->node(id).RestoreDisk(0, *backup);
    cluster_->BootAll();
    AwaitEvent([&] { return ReplicaOn(id, 0) > replica && Shows("cluster", "/moves_active", 0); });
  };
  std::vector<MachineId> others = OthersThan(leader_);
  std::erase(others, holder_);
  restore(others.front());
  ExpectInstant();
  restore(holder_);
  ExpectEnded();
  ExpectAllIsWell();
}

INSTANTIATE_TEST_SUITE_P(Each, ReplacedRowsScenarioTest,
                         testing::Values(Storage::kMemory, Storage::kFiles), [](const auto& each) {
                           return each.param == Storage::kMemory ? "InMemory" : "OnFiles";
                         });

}  // namespace
}  // namespace decree::sim

// Nodes whose disks return to a snapshot. The checkers fail if a replica that has forgotten a
// promise or a vote is ever opened.
#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

class RestoreScenarioTest : public ScenarioTest {
 protected:
  void FormSmall(MachineId machines, ClusterOptions options = {}) {
    options.shards = 2;
    Form(machines, options);
  }
  void Restore(MachineId id, const DiskBackup& snapshot) {
    cluster_->node(id).Crash();
    cluster_->node(id).RestoreDisk(0, snapshot);
  }
  bool Shows(const char* field, int value) {
    const auto answer = cluster_->Admin(*cluster_->AnyUp(), "GET", "/v1/admin/cluster");
    return answer && answer->status == 200 && boost::json::parse(answer->body).at(field) == value;
  }
  void AwaitReplacement(MachineId id, std::uint32_t shard, ReplicaId old) {
    EXPECT_TRUE(WaitUntil([&] { return ReplicaOn(id, shard) > old && Shows("replicas_stale", 0); },
                          30 * kSeconds));
  }
  void RestoreUnderLoad(const ClusterOptions& options) {
    FormSmall(3, options);
    StartLoad();
    world_.RunFor(500 * kMillis);
    const auto snapshot = cluster_->node(3).disk(0).BackUp();
    world_.RunFor(2 * kSeconds);
    const ReplicaId old = ReplicaOn(3, 0);
    Restore(3, *snapshot);
    cluster_->BootAll();
    AwaitReplacement(3, 0, old);
    StopLoad();
    ExpectAllIsWell();
  }
};

TEST_F(RestoreScenarioTest, ARestoredNodeIsReplacedUnderLoad) { RestoreUnderLoad({}); }

TEST_F(RestoreScenarioTest, ARestoredNodeIsReplacedOnFiles) {
  ClusterOptions options;
  options.storage = Storage::kFiles;
  RestoreUnderLoad(options);
}

TEST_F(RestoreScenarioTest, ALaggingNodeKeepsARestoredOneFromVoting) {
  FormSmall(3);
  const auto snapshot = cluster_->node(3).disk(0).BackUp();
  const ReplicaId old = ReplicaOn(3, 0);
  ASSERT_EQ(cluster_->Put(1, "k", "old").code, Errc::kOk);
  world_.RunFor(2 * kSeconds);
  cluster_->node(2).Crash();
  ASSERT_EQ(cluster_->Put(1, "k", "new", 5s).code, Errc::kOk);
  cluster_->node(1).Crash();
  Restore(3, *snapshot);
  cluster_->node(2).Boot();
  cluster_->node(3).Boot();
  world_.RunFor(3 * kSeconds);
  EXPECT_NE(cluster_->Get(2, "k").code, Errc::kOk);
  cluster_->BootAll();
  AwaitReplacement(3, 0, old);
  EXPECT_EQ(cluster_->Get(3, "k").read.value, "new");
  ExpectAllIsWell();
}

TEST_F(RestoreScenarioTest, TwoOfFiveVotersAreReplaced) {
  ClusterOptions options;
  options.replicas = 5;
  FormSmall(5, options);
  const auto fourth = cluster_->node(4).disk(0).BackUp();
  const auto fifth = cluster_->node(5).disk(0).BackUp();
  const ReplicaId old = std::max(ReplicaOn(4, 0), ReplicaOn(5, 0));
  ASSERT_EQ(cluster_->Put(1, cluster_->KeyOf(ShardId{0}), "v").code, Errc::kOk);
  world_.RunFor(2 * kSeconds);
  Restore(4, *fourth);
  Restore(5, *fifth);
  cluster_->BootAll();
  AwaitReplacement(4, 0, old);
  AwaitReplacement(5, 0, old);
  ExpectAllIsWell();
}

TEST_F(RestoreScenarioTest, BitRotRaisesAnAlarmThatOutlivesThePlacementLeader) {
  FormSmall(3);
  for (std::uint32_t shard = 0; shard < 2; ++shard) {
    ASSERT_EQ(cluster_->Put(1, cluster_->KeyOf(ShardId{shard}), "v").code, Errc::kOk);
  }
  world_.RunFor(1 * kSeconds);
  const MachineId leader = *cluster_->LeaderOf(kPlacementShard);
  const MachineId victim = OthersThan(leader).front();
  const ReplicaId old = ReplicaOn(victim, 0);
  ASSERT_TRUE(cluster_->node(victim).disk(0).DamageRows(world_.random()));
  ASSERT_TRUE(WaitUntil([&] { return Shows("shards_diverged", 1); }, 120 * kSeconds));
  cluster_->node(leader).Crash();
  EXPECT_TRUE(WaitUntil([&] { return Shows("shards_diverged", 1); }, 10 * kSeconds));
  EXPECT_EQ(ReplicaOn(victim, 0), old);
}

}  // namespace
}  // namespace decree::sim

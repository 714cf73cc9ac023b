#include "server/node/control/recovery/last_resort.h"
#include "tests/node/control/restore_fixture.h"

namespace decree::node {
namespace {

class RestoreGuardTest : public RestoreFixture {};

TEST_F(RestoreGuardTest, ARestoredNodeFormsNoQuorumWithALaggingOneAlsoAfterARestart) {
  Form(3);
  const DiskSnapshot snapshot = Snapshot(3);
  Write(1, "k", "old");
  N(2).Kill();
  Write(1, "k", "new");
  N(1).Kill();
  Restore(3, snapshot);
  N(3).Start();
  world_.clock().RunFor(2s);
  EXPECT_FALSE(Detected(3)) << "no peer is up";
  N(2).Start();
  for (int life = 0; life < 2; ++life) {
    world_.clock().RunFor(3s);
    EXPECT_TRUE(Detected(3));
    EXPECT_NE(world_.Put(N(2), "other", "x").code, Errc::kOk);
    N(3).Restart();
  }
  N(1).Start();
  ASSERT_TRUE(Eventually([&] { return Healthy(); }));
  EXPECT_EQ(Read(3, "k"), "new");
}

TEST_F(RestoreGuardTest, ASnapshotThatMayOverwriteAcknowledgedWritesIsLogged) {
  Form(3);
  N(2).Kill();
  const DiskSnapshot snapshot = Snapshot(3);
  Write(1, "k", "acknowledged");
  N(1).Kill();
  Restore(3, snapshot);
  for (const std::size_t id : {2, 3}) N(id).Start();
  Write(2, "k", "diverged");
  for (int i = 0; i < 8; ++i) Write(2, "k", std::string(1'000'000, 'v'));
  for (const std::size_t id : {2, 3}) N(id).Restart();  // they no longer retain the log for node 1
  Write(2, "k", "last");
  ASSERT_FALSE(Detected(3));
  N(1).Start();
  EXPECT_TRUE(Eventually([&] { return Logged(1, "is overwritten by a snapshot"); }));
  EXPECT_TRUE(Eventually([&] { return Healthy(); }));
  EXPECT_TRUE(HasAlarm("acknowledged writes may be lost"));
  EXPECT_FALSE(Logged(3, "is overwritten by a snapshot")) << "its successors began empty";
}

TEST_F(RestoreGuardTest, DetectsASnapshotFromBeforeTheUpgrade) {
  Form(3, kOldestLevel);
  Write(1, "k", "v");
  const DiskSnapshot snapshot = Snapshot(3);
  const std::set<ReplicaKey> old = ReplicasOn(3);
  ASSERT_EQ(world_.Admin(N(1), "POST", "upgrade:finalize").status, 200u);
  Write(1, "k", "w");
  Restore(3, snapshot);
  N(3).Start();
  EXPECT_TRUE(Eventually([&] { return AllReplaced(3, old) && Healthy(); }));
}

TEST_F(RestoreGuardTest, CrashesBetweenAnyTwoStepsAreNoRestore) {
  Form(3);
  N(3).disk_takes = 40ms;
  N(3).delay = 30ms;
  for (int i = 0; i < 40; ++i) {
    world_.Put(N(1), "k", std::to_string(i));
    world_.clock().RunFor(i * 20ms);
    N(3).Restart();
  }
  EXPECT_TRUE(Eventually([&] { return Healthy(); }));
  EXPECT_FALSE(Detected(3));
}

TEST_F(RestoreGuardTest, AnIdleClusterNeitherWritesNorSendsStamps) {
  Form(3);
  Write(1, "k", "v");
  world_.clock().RunFor(5s);
  const std::string before = Encode(*Catalog(N(3).disk(0)).LoadHistory());
  N(3).asked.clear();
  world_.clock().RunFor(10s);
  EXPECT_EQ(Encode(*Catalog(N(3).disk(0)).LoadHistory()), before);
  EXPECT_EQ(std::ranges::count(N(3).asked, Method::kGetMap), 0);
}

TEST_F(RestoreGuardTest, AllNodesFromOneMomentAreNoRestore) {
  Form(3);
  Write(1, "k", "old");
  const std::vector<DiskSnapshot> snapshots = {Snapshot(1), Snapshot(2), Snapshot(3)};
  Write(1, "k", "new");
  for (const std::size_t id : {1, 2, 3}) Restore(id, snapshots[id - 1]);
  for (WorldNode* node : nodes_) node->Start();
  ASSERT_TRUE(Eventually([&] { return Healthy(); }));
  EXPECT_EQ(Read(1, "k"), "old");
  EXPECT_FALSE(Detected(1) || Detected(2) || Detected(3));
}

TEST_F(RestoreGuardTest, AllNodesFromDifferentMomentsContinueFromTheNewest) {
  Form(3);
  std::vector<DiskSnapshot> snapshots;
  for (const std::size_t id : {1, 2, 3}) {
    Write(1, "k", "before " + std::to_string(id));
    snapshots.push_back(Snapshot(id));
  }
  for (const std::size_t id : {1, 2, 3}) Restore(id, snapshots[id - 1]);
  for (WorldNode* node : nodes_) node->Start();
  ASSERT_TRUE(Eventually([&] { return Healthy(); }));
  EXPECT_EQ(Read(1, "k"), "before 3");
  EXPECT_TRUE(HasAlarm("no quorum without it"));
}

TEST_F(RestoreGuardTest, ASoleVoterStaysInServiceWithAnAlarm) {
  Form(2);
  const DiskSnapshot snapshot = Snapshot(1);
  Write(1, "k", "lost");
  Restore(1, snapshot);
  N(1).Start();
  Write(1, "k", "v");
  EXPECT_TRUE(HasAlarm("acknowledged writes may be lost"));
}

TEST_F(RestoreGuardTest, AFormerSoleVoterDoesNotServeFromItsOldMembership) {
  Form(1);
  Write(1, "k", "old");
  const DiskSnapshot snapshot = Snapshot(1);
  Form(2);
  Write(1, "k", "new");
  const std::set<ReplicaKey> old = ReplicasOn(1);
  Restore(1, snapshot);
  N(1).config.join = {"n2"};
  N(1).Start();
  ASSERT_TRUE(Eventually([&] { return AllReplaced(1, old) && Healthy(); }));
  EXPECT_EQ(Read(1, "k"), "new");
  EXPECT_FALSE(HasAlarm("may be lost"));
}

TEST_F(RestoreGuardTest, UnsafeRecoveryOverridesAnEarlierDetection) {
  Form(3);
  Write(1, "k", "old");
  const DiskSnapshot snapshot = Snapshot(3);
  Write(1, "k", "new");
  N(1).Kill();
  Restore(3, snapshot);
  N(3).Start();
  world_.clock().RunFor(3s);
  ASSERT_TRUE(Detected(3));
  N(2).Kill();
  N(3).Kill();
  Loss loss{{NodeId{1}, NodeId{2}}, std::nullopt, {NodeId{3}}, {}};
  Survey survey;
  survey.node = NodeId{3};
  ASSERT_TRUE(AddToSurvey(N(3).disk(0), loss, survey));
  loss.surveys = {survey};
  GoOnAlone(N(3).disk(0), *FindLone(N(3).disk(0), loss),
            [](const Status& status) { EXPECT_TRUE(status); });
  world_.clock().RunFor(1s);
  N(3).Start();
  EXPECT_TRUE(Eventually([&] { return Read(3, "k") == "old"; }));
}

}  // namespace
}  // namespace decree::node

#include "tests/node/control/restore_fixture.h"

namespace decree::node {
namespace {

class DuplicateCheckTest : public RestoreFixture {
 protected:
  WorldNode& CopyOf(std::size_t id, const DiskSnapshot& snapshot) {
    WorldNode& copy = world_.Add("copy");
    copy.ReplaceDisk(0, N(id).disk(0).incarnation());
    copy.disk(0).PutBackAll(*snapshot);
    return copy;
  }
  void ExpectRefused(WorldNode& copy, const std::string& naming) {
    copy.Start();
    ASSERT_TRUE(world_.clock().RunUntil([&] { return copy.started.has_value(); }));
    ASSERT_FALSE(*copy.started);
    EXPECT_EQ(copy.started->error().code(), Errc::kLocked);
    EXPECT_NE(copy.started->error().detail().find(naming), std::string::npos);
    EXPECT_FALSE(IsOpen(copy, {ShardId{0}, ReplicaId{}}));
    EXPECT_FALSE(copy.core().ready());
  }
  void Move(std::size_t id, const std::string& address, bool old_one_works = false) {
    N(id).Kill();
    if (!old_one_works) world_.Unspell(N(id).config.advertise_rpc);
    N(id).config.advertise_rpc = address;
    world_.Spell(address, N(id));
    N(id).Start();
  }
  bool IsRegisteredAt(std::uint32_t id, const std::string& address) {
    return N(1).core().router(0).map()->Address(NodeId{id})->rpc == address;
  }
};

TEST_F(DuplicateCheckTest, RefusesACopyAndLeavesTheOriginalAlone) {
  Form(3);
  const DiskSnapshot snapshot = Snapshot(3);
  Write(1, "k", "v");
  const std::set<ReplicaKey> before = ReplicasOn(3);
  ExpectRefused(CopyOf(3, snapshot), "node 3 is already running at n3");
  world_.clock().RunFor(5s);
  EXPECT_TRUE(IsRegisteredAt(3, "n3"));
  EXPECT_FALSE(Detected(3));
  EXPECT_EQ(ReplicasOn(3), before);
}

TEST_F(DuplicateCheckTest, RefusesACopyWithoutAPlacementMajority) {
  Form(3);
  N(1).Kill();
  N(2).Kill();
  ExpectRefused(CopyOf(3, Snapshot(3)), "at n3");
}

TEST_F(DuplicateCheckTest, RefusesACopyThatAdvertisesTheSameAddress) {
  Form(3);
  WorldNode& copy = CopyOf(3, Snapshot(3));
  copy.config.advertise_rpc = "n3";
  ExpectRefused(copy, "at n3");
}

TEST_F(DuplicateCheckTest, FindsAnOriginalThatMovedAfterTheCopyWasMade) {
  Form(3);
  const DiskSnapshot snapshot = Snapshot(3);
  Move(3, "elsewhere");
  ASSERT_TRUE(Eventually([&] { return IsRegisteredAt(3, "elsewhere"); }));
  ExpectRefused(CopyOf(3, snapshot), "at elsewhere");
}

TEST_F(DuplicateCheckTest, ThePlacementLeaderStopsTheSecondOfTwoThatBothStarted) {
  Form(3);
  std::vector<std::string> refusals;
  N(3).Kill();
  N(3).config.on_removed = [&](const std::string& reason, bool) { refusals.push_back(reason); };
  N(3).Start();
  world_.clock().RunFor(3s);
  WorldNode& copy = CopyOf(3, Snapshot(3));
  copy.config.on_removed = N(3).config.on_removed;
  N(3).silent = true;
  copy.Start();
  ASSERT_TRUE(Eventually([&] { return copy.core().ready(); }));
  N(3).silent = false;
  world_.clock().RunFor(15s);
  ASSERT_EQ(refusals.size(), 1u);
  ASSERT_NE(copy.core().ready(), N(3).core().ready());
  WorldNode& loser = copy.core().ready() ? N(3) : copy;
  const std::string winner = copy.core().ready() ? "copy" : "n3";
  EXPECT_NE(refusals[0].find("running at " + winner), std::string::npos) << refusals[0];
  EXPECT_FALSE(IsOpen(loser, {ShardId{0}, ReplicaId{}}));
  EXPECT_TRUE(IsRegisteredAt(3, winner));
  EXPECT_TRUE(Eventually([&] { return Healthy(); }));
}

TEST_F(DuplicateCheckTest, AnOldCopyThatStartedDoesNotMakeTheOriginalLookRestored) {
  Form(3);
  const DiskSnapshot snapshot = Snapshot(3);
  Write(1, "k", "v");
  const std::set<ReplicaKey> before = ReplicasOn(3);
  WorldNode& copy = CopyOf(3, snapshot);
  bool refused = false;
  copy.config.on_removed = [&](const std::string&, bool) { refused = true; };
  N(3).silent = true;  // only until the copy has passed its own check
  copy.Start();
  ASSERT_TRUE(world_.clock().RunUntil([&] { return copy.started.has_value(); }));
  N(3).silent = false;
  ASSERT_TRUE(Eventually([&] { return refused; }));
  ASSERT_TRUE(Catalog(copy.disk(0)).LoadHistory()->restored);
  Write(1, "k", "w");
  EXPECT_TRUE(Eventually([&] { return Healthy(); }));
  EXPECT_FALSE(Detected(3));
  EXPECT_EQ(ReplicasOn(3), before);
}

TEST_F(DuplicateCheckTest, AcceptsANewNameForTheSameProcess) {
  Form(3);
  Move(3, "alias", true);
  EXPECT_TRUE(Eventually([&] { return IsRegisteredAt(3, "alias"); }));
  EXPECT_TRUE(N(3).core().ready());
}

TEST_F(DuplicateCheckTest, AcceptsANewAddressWithoutAnyOtherNode) {
  Form(3);
  N(1).Kill();
  N(2).silent = true;
  Move(3, "elsewhere");
  EXPECT_TRUE(Eventually([&] { return N(3).core().ready(); }));
}

TEST_F(DuplicateCheckTest, AcceptsAnAddressThatAnotherNodeHasTakenOver) {
  Form(3);
  N(3).Kill();
  Move(2, "n3");
  N(3).config.advertise_rpc = "n2";
  world_.Spell("n2", N(3));
  N(3).Start();
  EXPECT_TRUE(Eventually([&] { return IsRegisteredAt(3, "n2") && IsRegisteredAt(2, "n3"); }));
}

TEST_F(DuplicateCheckTest, ACopyOfAOneNodeClusterIsAClusterOfItsOwn) {
  Form(1);
  WorldNode& copy = CopyOf(1, Snapshot(1));
  copy.Start();
  world_.clock().RunFor(5s);
  EXPECT_TRUE(copy.core().ready());
  EXPECT_EQ(copy.core().router(0).map()->Address(NodeId{1})->rpc, "copy");
  EXPECT_TRUE(IsRegisteredAt(1, "n1"));
}

}  // namespace
}  // namespace decree::node

// One voter is on a full disk, and another is out of service although its node reports.
#include "tests/node/control/restore_fixture.h"

namespace decree::node {
namespace {

class SpaceShortageTest : public RestoreFixture {
 protected:
  void SetUp() override {
    Form(2);
    WorldNode& third = world_.Add("n3", 2);
    third.config.join = {"n1"};
    nodes_.push_back(&third);
    third.Start();
    ASSERT_TRUE(Eventually([&] { return third.core().ready() && Healthy(); }));
    world_.clock().RunFor(5s);
    const char* const settings = R"({"repair":"off","rebalance":"off"})";
    ASSERT_EQ(world_.Admin(N(1), "PATCH", "settings", settings).status, 200U);
    ASSERT_TRUE(Eventually([&] { return Healthy(); }));
    Write(1, "k", "v");
  }

  std::size_t DiskOfTheKeyOnNode3() {
    const auto shells = Catalog(N(3).disk(0)).LoadShells();
    const auto holds = [](const ReplicaShell& shell) { return shell.key.shard == ShardOf("k", 2); };
    return std::ranges::any_of(*shells, holds) ? 0 : 1;
  }
  void ExpectDeletesWorkWhenEitherOtherDiskIsFull() {
    for (const std::size_t full : {1, 2}) {
      Write(1, "k", "v");
      N(full).disk(0).SetPressure(store::SpacePressure::kCritical);
      world_.clock().RunFor(3s);
      EXPECT_EQ(world_.Put(N(1), "k", "more").code, Errc::kNoSpace) << "node " << full;
      EXPECT_EQ(world_.Do(N(1), {.kind = OperationKind::kDelete, .key = "k"}).code, Errc::kOk)
          << "node " << full;
      N(full).disk(0).SetPressure(store::SpacePressure::kNone);
    }
  }
};

TEST_F(SpaceShortageTest, AStaleVoterDoesNotCountAsHavingSpace) {
  const std::size_t index = DiskOfTheKeyOnNode3();
  const DiskSnapshot snapshot = N(3).disk(index).BackUp();
  Write(1, "k", "newer");
  N(3).Kill();
  N(3).disk(index).PutBackAll(*snapshot);
  N(3).Start();
  ASSERT_TRUE(Eventually([&] { return HasAlarm("do not vote"); }));
  ExpectDeletesWorkWhenEitherOtherDiskIsFull();
}

TEST_F(SpaceShortageTest, AVoterOnAFailedDiskDoesNotCountAsHavingSpace) {
  N(3).disk(DiskOfTheKeyOnNode3()).FailSyncs();
  Write(1, "k", "newer");
  ASSERT_TRUE(Logged(3, "is taken out"));
  ExpectDeletesWorkWhenEitherOtherDiskIsFull();
}

}  // namespace
}  // namespace decree::node

// Faults that last. The service is judged against the same cluster with the sick
// node switched off, through clients that can use only one node.
#include <gmock/gmock.h>

#include <algorithm>
#include <tuple>

#include "tests/sim/faults/lasting_fault.h"
#include "tests/sim/scenarios/scenario_fixture.h"
#include "tests/sim/workload/steady_load.h"

namespace decree::sim {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class LinkScenarioTest : public ScenarioTest {
 protected:
  static constexpr Nanos kGraceTime = 15 * kSeconds;

  // As with a wrong advertised address: only the node's own calls work.
  void BlockConnectionsTo(MachineId sick) {
    cluster_->network().on_send = [sick](MachineId to, Frame& frame) {
      if (to == sick && frame.from_node && frame.kind != FrameKind::kResponse)
        frame.to_node = NodeId{999};
    };
  }
  void HealNetwork() {
    cluster_->network().on_send = nullptr;
    cluster_->network().HealAll();
  }
  // Writes and reads every shard through each of the nodes. Returns the longest time of such a
  // pair.
  Nanos ExpectService(const std::vector<MachineId>& nodes) {
    Nanos longest = 0;
    for (const MachineId at : nodes) {
      for (std::uint32_t i = 0; i < std::max(cluster_->options().shards, 8U); ++i) {
        const std::string key = cluster_->KeyOf(ShardId{i % cluster_->options().shards}, "judged");
        const Nanos began = world_.now();
        EXPECT_EQ(cluster_->Put(at, key, std::to_string(began)).code, Errc::kOk) << "at " << at;
        EXPECT_EQ(cluster_->Get(at, key).code, Errc::kOk) << "at " << at;
        longest = std::max(longest, world_.now() - began);
      }
    }
    return longest;
  }
  boost::json::value Ask(MachineId at, const std::string& target) {
    return boost::json::parse(cluster_->Admin(at, "GET", target).value().body);
  }
  // Each as its kind and its nodes, such as "link_down 2 3".
  std::vector<std::string> Alarms(MachineId at) {
    std::vector<std::string> alarms;
    boost::json::value status = Ask(at, "/v1/admin/cluster");
    for (boost::json::value& alarm : status.at("alarms").as_array()) {
      std::string text = serialize(alarm.as_object()["kind"]);
      std::erase(text, '"');
      for (const char* field : {"node", "peer"}) {
        if (alarm.as_object().contains(field)) text += " " + serialize(alarm.at(field));
      }
      alarms.push_back(text);
    }
    return alarms;
  }
  bool MayStop(MachineId node) {
    return Ask(node, "/v1/admin/nodes:check-stop?nodes=" + std::to_string(node))
        .at("safe")
        .as_bool();
  }
};

enum class LinkFault { kCut, kOneWay, kNoConnections };

class LastingLinkFaultTest : public LinkScenarioTest,
                             public testing::WithParamInterface<std::tuple<LinkFault, MachineId>> {
 protected:
  // Node 1 leads the placement group and some shards. Returns the alarm that must follow.
  std::string HurtNode1() {
    const LinkFault fault = std::get<0>(GetParam());
    if (fault == LinkFault::kNoConnections) {
      BlockConnectionsTo(1);
      return "node_unreachable 1";
    }
    cluster_->network().Cut(2, 1);
    if (fault == LinkFault::kCut) cluster_->network().Cut(1, 2);
    return "link_down 1 2";
  }
};
INSTANTIATE_TEST_SUITE_P(Each, LastingLinkFaultTest,
                         testing::Combine(testing::Values(LinkFault::kCut, LinkFault::kOneWay,
                                                          LinkFault::kNoConnections),
                                          testing::Values(3, 5)));

TEST_P(LastingLinkFaultTest, DoesNoMoreHarmThanANodeThatIsOff) {
  Form(std::get<1>(GetParam()), {.shards = 8});
  world_.RunFor(kGraceTime);
  const std::vector<MachineId> healthy = OthersThan(1);
  const std::string alarm = HurtNode1();
  world_.RunFor(kGraceTime);
  EXPECT_THAT(Alarms(2), ElementsAre(alarm));
  ExpectService(cluster_->Members());
  const auto leaders = Leaders();
  const Nanos with_fault = ExpectService(healthy);
  world_.RunFor(kGraceTime);
  EXPECT_EQ(Leaders(), leaders);

  HealNetwork();
  world_.RunFor(2 * kGraceTime);
  EXPECT_THAT(Alarms(2), IsEmpty());
  EXPECT_THAT(Leaders(), testing::Contains(testing::Pair(testing::_, 1))) << "it leads again";

  cluster_->node(1).Crash();
  world_.RunFor(kGraceTime);
  ExpectService(healthy);
  EXPECT_LE(with_fault, 2 * ExpectService(healthy) + 5 * kMillis);
  EXPECT_THAT(world_.failures(), IsEmpty());
}

TEST_P(LastingLinkFaultTest, WritesGoOnAfterEachStopThatIsApproved) {
  Form(std::get<1>(GetParam()), {.shards = 2});
  HurtNode1();
  int approved = 0;
  for (const MachineId node : cluster_->Members()) {
    world_.RunFor(kGraceTime);
    if (!MayStop(node)) continue;
    ++approved;
    cluster_->node(node).Crash();
    world_.RunFor(kGraceTime);
    ExpectService(OthersThan(node));
    cluster_->BootAll();
  }
  EXPECT_GT(approved, 0);
  EXPECT_THAT(world_.failures(), IsEmpty());
}

TEST_F(LinkScenarioTest, RequestsAreRelayedWhileLeadersStayAtACutLink) {
  Form(3, {.shards = 8});
  world_.RunFor(kGraceTime);
  Patch(R"({"rebalance":"off"})");
  cluster_->network().CutBothWays({2}, {3});
  world_.RunFor(kGraceTime);
  StartLoad({.transactions = {.max_pause = 200 * kMillis}});
  ExpectService({1, 2, 3});
  world_.RunFor(3 * kSeconds);
  StopLoad();
  HealNetwork();
  ExpectAllIsWell();
}

TEST_F(LinkScenarioTest, AStopIsRefusedBeforeTheAlarmIsRaised) {
  Form(3, {.shards = 2});
  BlockConnectionsTo(3);
  world_.RunFor(5 * kSeconds);
  ASSERT_THAT(Alarms(1), IsEmpty());
  EXPECT_FALSE(MayStop(2));
}

TEST_F(LinkScenarioTest, AStopIsApprovedRightAfterAnotherNodesRestart) {
  Form(3, {.shards = 2});
  cluster_->node(3).Crash();
  world_.RunFor(10 * kSeconds);
  cluster_->BootAll();
  world_.RunFor(600 * kMillis);
  EXPECT_TRUE(MayStop(2));
}

TEST_F(LinkScenarioTest, AJoinerWhoseNameResolvesLateGetsItsShare) {
  Form(3, {.shards = 8});
  BlockConnectionsTo(4);
  cluster_->Add();
  world_.RunFor(kGraceTime);
  HealNetwork();
  const auto leads = [&] { return Ask(1, "/v1/admin/nodes").at("nodes").at(3).at("leaders") != 0; };
  EXPECT_TRUE(WaitUntil(leads, 6 * kGraceTime));
  ExpectService({4});
}

TEST_F(LinkScenarioTest, AJoinerThatCannotBeCalledBlocksNoDrain) {
  Form(4, {.shards = 8});
  world_.RunFor(kGraceTime);
  BlockConnectionsTo(5);
  cluster_->Add();
  world_.RunFor(kSeconds);
  ASSERT_EQ(cluster_->Admin(1, "POST", "/v1/admin/nodes/4:drain").value().status, 202U);
  EXPECT_TRUE(WaitUntil([&] { return StateOf(4) == "drained"; }, 2 * kGraceTime));
  world_.RunFor(kGraceTime);
  EXPECT_THAT(Alarms(1), ElementsAre("node_unreachable 5"));
}

TEST_F(LinkScenarioTest, ANodeThatCannotBeCalledIsDrained) {
  Form(4, {.shards = 8});
  world_.RunFor(kGraceTime);
  BlockConnectionsTo(4);
  world_.RunFor(kGraceTime);
  const auto answer = cluster_->Admin(1, "POST", "/v1/admin/nodes/4:drain").value();
  ASSERT_EQ(answer.status, 202U) << answer.body;
  EXPECT_TRUE(WaitUntil([&] { return StateOf(4) == "drained"; }, kGraceTime));
}

TEST_F(LinkScenarioTest, AVoterThatReachesOnlyItsLeaderBlocksNoRepair) {
  Form(5, {.shards = 1});
  Patch(R"({"rebalance":"off","dead_node_delay_s":1})");
  cluster_->network().CutBothWays({2}, {3, 4, 5});
  world_.RunFor(kGraceTime);
  ASSERT_THAT(Alarms(1), ElementsAre("node_unreachable 2"));
  ASSERT_TRUE(ReplicaOn(2, 0) && ReplicaOn(3, 0));
  cluster_->node(3).Crash();
  EXPECT_TRUE(WaitUntil([&] { return !ReplicaOn(3, 0); }, 3 * kGraceTime));
}

TEST_F(LinkScenarioTest, TheReplicasOfAUselessNodeAreRebuiltElsewhere) {
  Form(5, {.shards = 1});
  Patch(R"({"dead_node_delay_s":1})");
  for (const auto& [sickness, sick] :
       {std::pair(Sickness::kWrongAddress, 2U), std::pair(Sickness::kHangingSyncs, 3U)}) {
    ASSERT_TRUE(ReplicaOn(sick, 0));
    LastingFault(*cluster_, sickness, sick, 1).Inject();
    ExpectService({1});
    EXPECT_TRUE(WaitUntil([&, at = sick] { return !ReplicaOn(at, 0); }, 3 * kGraceTime)) << sick;
    world_.RunFor(kGraceTime);
  }
}

TEST_F(LinkScenarioTest, ATransferToAPeerThatDoesNotVotePausesNoWrite) {
  Form(3, {.shards = 1});
  const MachineId leader = AwaitLeader(0);
  const MachineId sick = OthersThan(leader).back();
  cluster_->node(sick).disk_times().syncs_hang = true;
  ExpectService({leader});
  const Nanos asked = world_.now();
  std::string answer;
  const std::string body = R"({"to":)" + std::to_string(sick) + "}";
  cluster_->StartAdmin(leader, {"POST", "/v1/admin/shards/0:transfer-leader", body},
                       [&](const AdminResponse& response) { answer = response.body; });
  while (answer.empty()) EXPECT_LT(ExpectService({leader}), 20 * kMillis);
  EXPECT_GE(world_.now() - asked, kSeconds) << answer;
}

TEST_F(LinkScenarioTest, WritesThatADiskCannotTakeAreNotSentAgainAndAgain) {
  Form(3, {.shards = 1});
  const MachineId leader = AwaitLeader(0);
  const MachineId sick = OthersThan(leader).back();
  for (const Sickness sickness : {Sickness::kFullDisk, Sickness::kHangingSyncs}) {
    LastingFault fault(*cluster_, sickness, sick, leader);
    fault.Inject();
    world_.RunFor(kSeconds);
    int copies = 0;
    const std::string value(100'000, 'v');
    cluster_->network().on_send = [&](MachineId to, Frame& frame) {
      copies += to == sick && frame.bytes.size() > value.size() ? 1 : 0;
    };
    EXPECT_EQ(cluster_->Put(leader, "k", value).code, Errc::kOk);
    world_.RunFor(5 * kSeconds);
    EXPECT_LE(copies, 3) << NameOf(sickness);
    fault.Heal();
    world_.RunFor(kGraceTime);
  }
}

TEST_F(LinkScenarioTest, CleanRestartsDoNotMakeANodeUnsteady) {
  Form(3, {.shards = 1});
  for (const bool clean : {true, true, true, false, false}) {
    EXPECT_THAT(Alarms(1), IsEmpty());
    clean ? cluster_->node(3).StopCleanly(kSeconds) : cluster_->node(3).Crash();
    world_.RunFor(4 * kSeconds);
    cluster_->BootAll();
    world_.RunFor(4 * kSeconds);
  }
  EXPECT_THAT(Alarms(1), ElementsAre("node_unsteady 3"));
}

// Node 3 leads nothing, and holds the read leases of all shards.
class SickHolderTest : public ScenarioTest {
 protected:
  SickHolderTest() {
    ClusterOptions options{.shards = 16, .zones = "aab"};
    options.memory.row_cache_bytes = 0;
    Form(3, options);
    Patch(R"({"leader_zones":["a"]})");
    world_.RunFor(15 * kSeconds);
    readers_ = std::make_unique<SteadyLoad>(*cluster_, 1'000 * kSeconds);
    readers_->Fill(1, 1);
    readers_->Start();
    world_.RunFor(3 * kSeconds);
    EXPECT_GE(LeasesOfNode3(), 12);
  }
  std::ptrdiff_t LeasesOfNode3() {
    return std::ranges::count_if(readers_->keys(), [&](const std::string& key) {
      return cluster_->node(3).core().reader().Get(key, Consistency::kLinearizable).has_value();
    });
  }
  void ExpectAtMostTwoLeasesOfWaiting(Sickness sickness) {
    LastingFault(*cluster_, sickness, 3, 1).Inject();
    Nanos waited = 0;
    for (const std::string& key : readers_->keys()) {
      const Nanos began = world_.now();
      EXPECT_EQ(cluster_->Put(1, key, "v").code, Errc::kOk);
      waited += world_.now() - began;
      world_.RunFor(300 * kMillis);
    }
    EXPECT_LE(waited, 2 * cluster_->options().consensus.lease.count());
  }

  std::unique_ptr<SteadyLoad> readers_;
};

TEST_F(SickHolderTest, AHangingDiskDelaysWritesOnce) {
  ExpectAtMostTwoLeasesOfWaiting(Sickness::kHangingSyncs);
}

TEST_F(SickHolderTest, AFullDiskDelaysWritesOnce) {
  ExpectAtMostTwoLeasesOfWaiting(Sickness::kFullDisk);
}

TEST_F(SickHolderTest, AHolderWhoseReadsHangForwardsThem) {
  cluster_->node(3).disk_times().read_miss = 1;
  LastingFault(*cluster_, Sickness::kHangingReads, 3, 1).Inject();
  world_.RunFor(3 * kSeconds);
  const ServiceLevel level = readers_->Measure({3}, 2 * kSeconds);
  EXPECT_THAT(level.failures, IsEmpty());
  EXPECT_LT(std::ranges::max(level.gets), 20 * kMillis);
}

TEST_F(SickHolderTest, ANodeInMaintenanceHoldsNoLease) {
  const auto answer =
      cluster_->Admin(1, "POST", "/v1/admin/nodes/3:drain", R"({"for_s":600})").value();
  world_.RunFor(2 * kSeconds);
  EXPECT_EQ(LeasesOfNode3(), 0) << answer.body;
}

}  // namespace
}  // namespace decree::sim

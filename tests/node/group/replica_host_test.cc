#include "server/node/worker/kv_shard.h"

#include <gtest/gtest.h>

#include "tests/node/host_cluster.h"

namespace decree::node {
namespace {

TEST(ReplicaHostTest, SingleVoterServesAtOnce) {
  HostCluster cluster(1);
  cluster.OpenVoters(1);
  EXPECT_TRUE(Verdict(cluster.Put("k", "v1")).created);
  EXPECT_FALSE(Verdict(cluster.Put("k", "v2")).created);
  EXPECT_EQ(ValueOf(cluster.Get("k")), "v2");
  EXPECT_EQ(cluster.Get("absent").code, Errc::kNotFound);
}

TEST(ReplicaHostTest, AcknowledgedWritesSurvivePowerLossOfAll) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  for (int i = 0; i < 20; ++i) Verdict(cluster.Put("k" + std::to_string(i), std::to_string(i)));
  for (auto& [id, node] : cluster.nodes()) node->Crash();
  cluster.OpenVoters(3);
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(ValueOf(cluster.Get("k" + std::to_string(i))), std::to_string(i));
  }
}

TEST(ReplicaHostTest, WritesGoOnWithoutTheLeader) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  Verdict(cluster.Put("k", "before"));
  const NodeId old = cluster.AwaitLeader()
                         ->host()
                         .Describe()
                         .config.Find(cluster.Leader()->host().key().replica)
                         ->node;
  cluster.node(old.value).cut_off = true;
  ASSERT_TRUE(cluster.executor().RunUntil([&] { return cluster.Leader() != nullptr; }));
  EXPECT_EQ(ValueOf(cluster.Get("k")), "before");
  Verdict(cluster.Put("k", "after"));
  // The old leader hears of it and follows.
  cluster.node(old.value).cut_off = false;
  EXPECT_TRUE(cluster.executor().RunUntil([&] {
    return !cluster.node(old.value).host->leading() &&
           cluster.node(old.value).host->facts().applied ==
               cluster.Leader()->host().facts().applied;
  }));
}

TEST(ReplicaHostTest, CutOffLeaderServesNoRead) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  Verdict(cluster.Put("k", "old"));
  KvShard* old = cluster.AwaitLeader();
  HostNode& cut =
      cluster.node(old->host().Describe().config.Find(old->host().key().replica)->node.value);
  cut.cut_off = true;
  const auto read = [&] {
    std::optional<RpcResponse> answer;
    old->reads().Read(ReadRequest{"k", Consistency::kLinearizable},
              [&](RpcResponse response) { answer = std::move(response); });
    EXPECT_TRUE(cluster.executor().RunUntil([&] { return answer.has_value(); }));
    return answer ? answer->code : Errc::kOutcomeUnknown;
  };
  EXPECT_EQ(read(), Errc::kOk) << "its lease still runs: nobody else can have written";
  Verdict(cluster.Put("k", "new"));
  EXPECT_NE(read(), Errc::kOk);
}

TEST(ReplicaHostTest, RetryUnderOneSessionExecutesOnce) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  Command open;
  open.kind = CommandKind::kOpenSession;
  open.session.client = 42;
  Verdict(cluster.Write(open));
  const CommandResult first = Verdict(cluster.Put("k", "v", {42, 1, 1}));
  const CommandResult again = Verdict(cluster.Put("k", "v", {42, 1, 1}));
  EXPECT_EQ(first.version, again.version);
  EXPECT_TRUE(again.created);
}

TEST(ReplicaHostTest, FollowerNamesTheLeader) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  Verdict(cluster.Put("k", "v"));
  const ReplicaId leader = cluster.Leader()->host().key().replica;
  for (auto& [id, node] : cluster.nodes()) {
    if (node->host->key().replica == leader) continue;
    RpcResponse answer;
    node->shard->Write(Command{}, [&](RpcResponse response) { answer = std::move(response); });
    EXPECT_EQ(answer.code, Errc::kNotLeader);
    EXPECT_EQ(answer.leader, NodeId{static_cast<std::uint32_t>(leader.value)});
  }
}

// ---- sleep ----

class SleepingHostTest : public testing::Test {
 protected:
  SleepingHostTest() : cluster_(3) {
    for (std::uint32_t id = 1; id <= 3; ++id) cluster_.node(id).config_.consensus.sleep_after = 1s;
    cluster_.OpenVoters(3);
    cluster_.AwaitLeader();
    cluster_.executor().RunFor(3s);
    for (std::uint32_t id = 1; id <= 3; ++id) {
      EXPECT_TRUE(cluster_.node(id).host->replica().asleep()) << id;
    }
  }
  HostCluster cluster_;
};

TEST_F(SleepingHostTest, ItWakesUpForReadersAndWriters) {
  EXPECT_EQ(Verdict(cluster_.Put("k", "v")).code, Errc::kOk);
  EXPECT_FALSE(cluster_.Leader()->host().replica().asleep());
  cluster_.executor().RunFor(3s);
  EXPECT_TRUE(cluster_.Leader()->host().replica().asleep());
  EXPECT_EQ(ValueOf(cluster_.Get("k")), "v");
}

// Each of what only a leader does, asked of a follower whose leader is gone.
TEST_F(SleepingHostTest, ARequestAtAFollowerFindsOutThatTheLeaderIsGone) {
  HostNode& follower = cluster_.Follower();
  const std::function<void(RpcReply)> asks[] = {
      [&](RpcReply reply) { follower.shard->Write(Command{}, std::move(reply)); },
      [&](RpcReply reply) { follower.shard->reads().Read(ReadRequest{"k"}, std::move(reply)); },
      [&](RpcReply reply) { follower.shard->reads().Scan(ScanRequest{}, std::move(reply)); },
      [&](RpcReply reply) {
        follower.host->membership().Start(ChangeMembers{}, std::move(reply));
      }};
  for (const auto& ask : asks) {
    ASSERT_TRUE(follower.host->replica().asleep());
    Errc code = Errc::kOk;
    ask([&](const RpcResponse& response) { code = response.code; });
    EXPECT_EQ(code, Errc::kNotLeader);
    cluster_.executor().RunFor(0ms);
    EXPECT_FALSE(follower.host->replica().asleep());
    cluster_.executor().RunFor(3s);  // its leader was there, and all sleep again
  }
  cluster_.NodeOf(*cluster_.Leader()).cut_off = true;
  cluster_.executor().RunFor(1min);
  ASSERT_EQ(cluster_.Leader(), nullptr) << "nobody missed it";
  asks[0]([](const RpcResponse&) {});
  EXPECT_TRUE(cluster_.executor().RunUntil([&] { return cluster_.Leader() != nullptr; }, 3s));
}

TEST_F(SleepingHostTest, AStaleReadWakesNobody) {
  HostNode& follower = cluster_.Follower();
  ReadRequest read{"k"};
  read.consistency = Consistency::kStale;
  follower.shard->reads().Read(std::move(read), [](const RpcResponse&) {});
  cluster_.executor().RunFor(0ms);
  EXPECT_TRUE(follower.host->replica().asleep());
}

// Whom it hears is known only once it is awake.
TEST_F(SleepingHostTest, ASleepingLeaderIsHandedOverToWhoeverAnswers) {
  KvShard* leader = cluster_.Leader();
  leader->host().GiveUpLeadership();
  cluster_.executor().RunOne();
  EXPECT_FALSE(leader->host().replica().asleep());
  EXPECT_FALSE(leader->host().replica().HandingOver()) << "who is there?";
  cluster_.executor().RunFor(10ms);
  leader->host().GiveUpLeadership();
  cluster_.executor().RunOne();
  EXPECT_TRUE(leader->host().replica().HandingOver());
  cluster_.executor().RunFor(100ms);
  EXPECT_NE(cluster_.Leader(), leader);
}

// Asleep, it has no timer that would count how long it refuses (seed 3131 of small ones).
TEST_F(SleepingHostTest, ALeaderThatTakesNoWritesWakesUpToGiveUpItsShard) {
  const KvShard* leader = cluster_.Leader();
  cluster_.NodeOf(*leader).disk->SetStalled(true);
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(cluster_.Put("k", "v").code, Errc::kBusy);
    cluster_.executor().RunFor(3s);
  }
  ASSERT_NE(cluster_.AwaitLeader(), leader);
  EXPECT_EQ(Verdict(cluster_.Put("k", "v")).code, Errc::kOk);
}

TEST(ReplicaHostTest, ComparingReplicasCountsAsNoLoad) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  Verdict(cluster.Put("k", "v"));
  Verdict(cluster.Write({.kind = CommandKind::kMark}));
  EXPECT_EQ(cluster.AwaitLeader()->MeasureUsage().operations, 1u);
}

TEST(ReplicaHostTest, ARestartDoesNotDigestOldMarksAgain) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  const auto digests = [&cluster] {
    cluster.executor().RunFor(2s);
    std::size_t count = 0;
    for (auto& [id, node] : cluster.nodes()) count += node->host->Describe().digests.size();
    return count;
  };
  Command mark;
  mark.kind = CommandKind::kMark;
  Verdict(cluster.Write(mark));
  ASSERT_EQ(digests(), 3u);
  for (auto& [id, node] : cluster.nodes()) node->Crash();
  cluster.OpenVoters(3);
  Verdict(cluster.Put("replayed", "by now"));
  EXPECT_EQ(digests(), 0u);
  Verdict(cluster.Write(mark));
  EXPECT_EQ(digests(), 3u);
}

TEST(ReplicaHostTest, VotesThatWereNeverChosenDoNotSuppressLaterDigests) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  Verdict(cluster.Put("k", "v"));
  HostNode& node = cluster.NodeOf(*cluster.AwaitLeader());
  consensus::Persist stale;
  stale.votes.push_back({Slot{1000}, node.host->replica().promised(), {}});
  node.disk->log().Append(node.host->key(), std::move(stale), [](const Status&) {});
  cluster.executor().RunFor(1s);
  const ReplicaKey key = node.host->key();
  const consensus::Config config = node.host->replica().config();
  node.Crash();
  Verdict(cluster.Put("k", "under the next leader"));
  node.OpenReplica(key.replica, config);
  Command mark;
  mark.kind = CommandKind::kMark;
  Verdict(cluster.Write(mark));
  EXPECT_TRUE(cluster.executor().RunUntil([&] { return !node.host->Describe().digests.empty(); }));
}

class ReplacementTest : public testing::Test {
 protected:
  // Replica 4 on node 4 becomes a learner and catches up.
  void AddLearner() {
    cluster_.OpenVoters(3);
    for (int i = 0; i < 50; ++i) Verdict(cluster_.Put("k" + std::to_string(i), std::to_string(i)));
    cluster_.AddLearner(4);
    ASSERT_TRUE(cluster_.executor().RunUntil([&] { return cluster_.CaughtUp(4); }));
  }
  // Replaces a replica that does not lead; returns its node.
  NodeId Seal() {
    NodeId removed;
    EXPECT_EQ(cluster_.Change(cluster_.SealFor(4, &removed)).code, Errc::kOk);
    return removed;
  }
  HostCluster cluster_{4};
};

TEST_F(ReplacementTest, LearnerInstallsASnapshotAndFollows) {
  AddLearner();
  const auto digest = [&](KvShard& host) {
    return host.host().Describe().digests.empty() ? ""
                                                  : host.host().Describe().digests.back().digest;
  };
  Command mark;
  mark.kind = CommandKind::kMark;
  Verdict(cluster_.Write(mark));
  ASSERT_TRUE(cluster_.executor().RunUntil([&] {
    return !digest(*cluster_.node(4).shard).empty() && !digest(*cluster_.Leader()).empty();
  }));
  EXPECT_EQ(digest(*cluster_.node(4).shard), digest(*cluster_.Leader()));
}

TEST_F(ReplacementTest, TheApplyHashArrivesWithTheSnapshotAndAMarkForItReadsNoRow) {
  AddLearner();
  Command mark;
  mark.kind = CommandKind::kMark;
  mark.value = kHashMark;
  Verdict(cluster_.Write(mark));
  KvShard& learner = *cluster_.node(4).shard;
  ASSERT_TRUE(
      cluster_.executor().RunUntil([&] { return !learner.host().Describe().digests.empty(); }));
  const std::string answer = learner.host().Describe().digests.back().digest;
  EXPECT_EQ(answer, cluster_.Leader()->host().Describe().digests.at(0).digest);
  EXPECT_EQ(std::stoull(answer.substr(0, 16), nullptr, 16), learner.host().facts().apply_hash);
}

TEST_F(ReplacementTest, SealMovesTheShardAndKeepsEveryWrite) {
  AddLearner();
  const NodeId removed = Seal();
  ASSERT_TRUE(cluster_.executor().RunUntil([&] {
    return cluster_.Leader() && cluster_.Leader()->host().Describe().config.epoch == Epoch{2} &&
           cluster_.Leader()->host().Describe().epoch_started;
  }));
  // The removed replica may go now: everything is there without it.
  cluster_.node(removed.value).cut_off = true;
  for (int i = 0; i < 50; ++i) {
    EXPECT_EQ(ValueOf(cluster_.Get("k" + std::to_string(i))), std::to_string(i));
  }
  Verdict(cluster_.Put("after", "the move"));
  EXPECT_EQ(ValueOf(cluster_.Get("after")), "the move");
}

TEST_F(ReplacementTest, Scenario48_RemovedReplicaRefusesReadsAndWrites) {
  AddLearner();
  const NodeId removed = Seal();
  ASSERT_TRUE(cluster_.executor().RunUntil(
      [&] { return cluster_.node(removed.value).host->Describe().config.epoch == Epoch{2}; }));
  KvShard& host = *cluster_.node(removed.value).shard;
  RpcResponse answer;
  host.reads().Read(ReadRequest{"k1", Consistency::kLinearizable},
            [&](RpcResponse r) { answer = std::move(r); });
  EXPECT_EQ(answer.code, Errc::kStaleMap);
  std::optional<RpcResponse> written;
  host.Write(Command{CommandKind::kPut, {}, "k1", "by the removed one", {}, 0},
             [&](RpcResponse r) { written = std::move(r); });
  ASSERT_TRUE(written) << "at once: nobody else will tell the client";
  EXPECT_EQ(written->code, Errc::kStaleMap);
  cluster_.executor().RunFor(1s);
  EXPECT_EQ(ValueOf(cluster_.Get("k1")), "1") << "and it went nowhere";
}

// The old leader stays, has the Seal chosen, and does not get the next epoch.
TEST_F(ReplacementTest, WritersAreToldWhenTheOldLeaderDoesNotGetTheNextEpoch) {
  AddLearner();
  KvShard* old = cluster_.AwaitLeader();
  old->host().membership().Start(cluster_.SealFor(4), [](const RpcResponse&) {});
  ASSERT_TRUE(cluster_.executor().RunUntil(
      [&] { return old->host().replica().role() == consensus::Role::kCandidate; }));
  cluster_.NodeOf(*old).cut_off = true;
  std::optional<RpcResponse> answer;
  const auto write = [&] {
    answer.reset();
    old->Write(Command{CommandKind::kPut, {}, "k", "v", {}, 0},
               [&](RpcResponse response) { answer = std::move(response); });
  };
  write();
  EXPECT_FALSE(answer) << "it usually leads on, so that the write waits";
  const Instant began = cluster_.executor().Now();
  ASSERT_TRUE(cluster_.executor().RunUntil([&] { return answer.has_value(); }, 2s));
  EXPECT_EQ(answer->code, Errc::kNotLeader);
  const rebalance::ReplicaStatus told = old->host().Describe();
  EXPECT_EQ(told.held_epoch, Epoch{1}) << "from which the length of the switch is known";
  const Duration waited = cluster_.executor().Now() - began;
  EXPECT_EQ(told.held_for_ms, static_cast<std::uint64_t>(waited / milliseconds(1)));
  write();
  ASSERT_TRUE(answer);
  EXPECT_EQ(answer->code, Errc::kNotLeader);
}

// The learner lags too far behind for a Seal, which therefore waits, and writes with it.
class LaggingLearnerTest : public ReplacementTest {
 protected:
  LaggingLearnerTest() {
    AddLearner();
    cluster_.node(4).cut_off = true;
    for (int i = 0; i < 200; ++i) Verdict(cluster_.Put("k", "v"));
    cluster_.executor().RunFor(600ms);
    leader_ = cluster_.AwaitLeader();
  }
  void AskForSeal(std::uint64_t wait_ms) {
    ChangeMembers seal = cluster_.SealFor(4);
    seal.wait_ms = wait_ms;
    leader_->host().membership().Start(std::move(seal),
                                       [this](const RpcResponse& r) { sealed_ = r.code; });
    cluster_.executor().RunFor(50ms);
    leader_->Write(Command{CommandKind::kPut, {}, "k", "waits", {}, 0},
                   [this](const RpcResponse& r) { written_ = r.code; });
    begun_ = cluster_.executor().Now();
  }
  Duration Waited() {
    EXPECT_TRUE(cluster_.executor().RunUntil([this] { return written_.has_value(); }, 5s));
    return cluster_.executor().Now() - begun_;
  }

  KvShard* leader_ = nullptr;
  std::optional<Errc> sealed_, written_;
  Instant begun_;
};

TEST_F(LaggingLearnerTest, ASwitchThatCannotBeginIsPutOffAndWritesGoOn) {
  AskForSeal(200);
  const Duration waited = Waited();
  EXPECT_EQ(written_, Errc::kOk);
  EXPECT_EQ(sealed_, Errc::kBusy);
  EXPECT_GE(waited, 150ms);
  EXPECT_LT(waited, 200ms) << "of virtual time";
  const rebalance::ReplicaStatus told = leader_->host().Describe();
  EXPECT_EQ(told.switch_epoch, Epoch{1});
  EXPECT_EQ(told.config.epoch, Epoch{1});
}

TEST_F(LaggingLearnerTest, ThePauseCountsFromTheFirstWriteThatWaits) {
  AskForSeal(10'000);
  cluster_.executor().RunFor(300ms);
  EXPECT_FALSE(written_);
  cluster_.node(4).cut_off = false;
  const Duration waited = Waited();
  EXPECT_EQ(written_, Errc::kOk);
  const rebalance::ReplicaStatus told = leader_->host().Describe();
  EXPECT_EQ(told.switch_epoch, Epoch{2});
  EXPECT_GE(told.switch_pause_ms, 300u);
  EXPECT_LE(told.switch_pause_ms, static_cast<std::uint64_t>(waited / milliseconds(1)));
}

// The learner's report, which has no other effect, is what the Seal waits for.
TEST_F(ReplacementTest, WhatAChangeProposesLeavesAtOnce) {
  AddLearner();
  cluster_.node(4).cut_off = true;
  for (int i = 0; i < 200; ++i) Verdict(cluster_.Put("k", "v"));
  cluster_.executor().RunFor(600ms);
  KvShard* leader = cluster_.AwaitLeader();
  ChangeMembers seal = cluster_.SealFor(4);
  seal.wait_ms = 10'000;
  leader->host().membership().Start(std::move(seal), [](const RpcResponse&) {});
  cluster_.executor().RunFor(100ms);
  ASSERT_EQ(leader->host().replica().inflight(), 0u) << "the learner lags";
  cluster_.node(4).cut_off = false;
  ASSERT_TRUE(
      cluster_.executor().RunUntil([&] { return leader->host().replica().inflight() > 0; }, 5s));
  const Instant proposed = cluster_.executor().Now();
  ASSERT_TRUE(cluster_.executor().RunUntil(
      [&] { return leader->host().replica().config().epoch == Epoch{2}; }, 5s));
  EXPECT_LT(cluster_.executor().Now() - proposed, 5ms) << "of virtual time: two writes to disks";
}

TEST(ReplicaHostTest, LeadershipGoesToAPeerThatIsHeard) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  KvShard* old = cluster.AwaitLeader();
  cluster.Follower().cut_off = true;  // the one with the lowest id
  cluster.executor().RunFor(300ms);
  old->host().GiveUpLeadership();
  EXPECT_TRUE(cluster.executor().RunUntil(
      [&] { return cluster.Leader() && cluster.Leader() != old; }, 100ms));
}

TEST(ReplicaHostTest, APeerThatDoesNotTakeOverIsFollowedByTheNextOne) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  KvShard* old = cluster.AwaitLeader();
  cluster.executor().RunFor(200ms);
  cluster.Follower().cut_off = true;  // just now: it was heard a moment ago
  Duration waited{};
  for (; cluster.Leader() == old && waited < 5s; waited = waited + 10ms) {
    old->host().GiveUpLeadership();
    cluster.executor().RunFor(10ms);
  }
  EXPECT_LT(waited, 1s);
  Verdict(cluster.Put("k", "v"));
}

TEST(ReplicaHostTest, KeysExpireInAShardWithOneVoter) {
  HostCluster cluster(1);
  cluster.OpenVoters(1);
  Command put{CommandKind::kPut, {}, "k", "v", {}, 1000};
  Verdict(cluster.Write(put));
  cluster.executor().RunFor(900ms);
  EXPECT_EQ(ValueOf(cluster.Get("k")), "v");
  cluster.executor().RunFor(600ms);
  EXPECT_EQ(cluster.Get("k").code, Errc::kNotFound);
}

TEST(ReplicaHostTest, ReadsThatNeverPauseDoNotPutAnExpiryOff) {
  HostCluster cluster(1);
  cluster.OpenVoters(1);
  Command put{CommandKind::kPut, {}, "k", "v", {}, 1000};
  Verdict(cluster.Write(put));
  const Instant end = cluster.executor().Now() + 1500ms;
  RpcResponse last;
  while (cluster.executor().Now() < end) {
    last = cluster.Get("k");
    cluster.executor().RunFor(20ms);
  }
  EXPECT_EQ(last.code, Errc::kNotFound);
}

// The next leader's wall clock is an hour fast.
TEST(ReplicaHostTest, Scenario27_AFastWallClockExpiresNothingAtALeaderChange) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  Command put{CommandKind::kPut, {}, "k", "v", {}, 10'000};
  Verdict(cluster.Write(put));
  cluster.executor().RunFor(1s);
  cluster.executor().wall_jump_ms = 3'600'000;
  cluster.NodeOf(*cluster.AwaitLeader()).cut_off = true;
  cluster.executor().RunFor(3s);
  Verdict(cluster.Put("other", "v"));
  EXPECT_EQ(ValueOf(cluster.Get("k")), "v");
  cluster.executor().RunFor(7s);
  EXPECT_EQ(cluster.Get("k").code, Errc::kNotFound) << "but time goes on";
}

// It hears the others well, so that no election would relieve it (4731026336444).
TEST(ReplicaHostTest, ALeaderThatIsStalledForLongLetsAnotherLead) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  const KvShard* old = cluster.AwaitLeader();
  HostNode& stalled = cluster.NodeOf(*old);
  stalled.disk->SetStalled(true);
  EXPECT_EQ(cluster.Put("k", "1").code, Errc::kBusy);
  cluster.executor().RunFor(1500ms);
  EXPECT_EQ(cluster.Leader(), old) << "most stalls pass";
  cluster.executor().RunFor(2500ms);
  EXPECT_NE(cluster.Leader(), old) << "who comes back late need not wait again (750532888)";
  Verdict(cluster.Put("k", "2"));
}

TEST(ReplicaHostTest, AWriteThatIsTakenEndsTheStall) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  KvShard* leader = cluster.AwaitLeader();
  store::MemDisk& disk = *cluster.NodeOf(*leader).disk;
  disk.SetStalled(true);
  EXPECT_EQ(cluster.Put("k", "1").code, Errc::kBusy);
  cluster.executor().RunFor(1500ms);
  disk.SetStalled(false);  // between two looks of the leader
  leader->Write(Command{CommandKind::kPut, {}, "k", "2", {}, 0}, [](RpcResponse) {});
  disk.SetStalled(true);
  EXPECT_EQ(cluster.Put("k", "3").code, Errc::kBusy);
  cluster.executor().RunFor(1500ms);
  EXPECT_EQ(cluster.Leader(), leader);
}

TEST(ReplicaHostTest, AStalledEngineTurnsWritesAwayAndServesReads) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  Verdict(cluster.Put("k", "before"));
  KvShard* leader = cluster.AwaitLeader();
  HostNode& slow = cluster.node(static_cast<std::uint32_t>(leader->host().key().replica.value));
  slow.disk->SetStalled(true);
  EXPECT_EQ(cluster.Put("k", "during").code, Errc::kBusy);
  EXPECT_EQ(ValueOf(cluster.Get("k")), "before");
  cluster.executor().RunFor(1s);
  EXPECT_TRUE(leader->host().leading()) << "it is no reason to lose leadership";
  slow.disk->SetStalled(false);
  Verdict(cluster.Put("k", "after"));
}

TEST(ReplicaHostTest, AFlushThatMeetsTooManyOpenFilesIsMadeLater) {
  HostCluster cluster(1);
  cluster.OpenVoters(1);
  Verdict(cluster.Put("k", "v"));
  HostNode& node = cluster.node(1);
  node.disk->SetBusy(true);
  node.host->log().Flush();
  cluster.executor().RunFor(1s);
  EXPECT_FALSE(node.failure);
  node.disk->SetBusy(false);
  node.host->log().Flush();
  cluster.executor().RunFor(1s);
  node.Crash();
  node.OpenReplica(ReplicaId{1}, cluster.Genesis(1));
  EXPECT_EQ(ValueOf(cluster.Get("k")), "v");
}

TEST(ReplicaHostTest, Scenario17_FailedSyncSilencesTheReplicaForGood) {
  HostCluster cluster(3);
  cluster.OpenVoters(3);
  Verdict(cluster.Put("k", "v"));
  KvShard* leader = cluster.Leader();
  HostNode& node = cluster.node(static_cast<std::uint32_t>(leader->host().key().replica.value));
  node.disk->FailSyncs();
  leader->Write(Command{CommandKind::kPut, {}, "k", "lost?", {}, 0}, [](RpcResponse) {});
  ASSERT_TRUE(cluster.executor().RunUntil([&] { return node.failure.has_value(); }));
  EXPECT_TRUE(node.host->closed());
  ASSERT_TRUE(cluster.executor().RunUntil([&] {
    KvShard* next = cluster.Leader();
    return next && next != leader;
  }));
  Verdict(cluster.Put("k", "goes on"));
}

}  // namespace
}  // namespace decree::node

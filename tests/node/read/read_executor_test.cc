// Reads and writes of a shard whose rows are on disk only.
#include <gtest/gtest.h>

#include "consensus/split.h"
#include "kv/api/split.h"
#include "server/node/worker/kv_shard.h"
#include "tests/node/host_cluster.h"

namespace decree::node {
namespace {

class ColdRowsTest : public ::testing::Test {
 protected:
  using Answer = std::shared_ptr<std::optional<RpcResponse>>;

  ColdRowsTest() {
    cluster_.OpenVoters(3);
    Verdict(cluster_.Put("a", "1"));
    Verdict(cluster_.Put("b", "2"));
    cluster_.executor().RunFor(1s);
    for (std::uint32_t id = 1; id <= 3; ++id) cluster_.node(id).host->log().Flush();
    cluster_.executor().RunFor(1s);
    for (std::uint32_t id = 1; id <= 3; ++id) {
      cluster_.node(id).Crash();  // forgets the heads of recent writes
      cluster_.node(id).cold = true;
    }
    cluster_.OpenVoters(3);
    leader_ = &cluster_.NodeOf(*cluster_.AwaitLeader());
    leader_->read_delay = 100ms;
  }
  static RpcReply Into(Answer& answer) {
    answer = std::make_shared<std::optional<RpcResponse>>();
    return [answer](RpcResponse response) {
      EXPECT_FALSE(answer->has_value()) << "answered twice";
      *answer = std::move(response);
    };
  }
  Answer StartGet(const std::string& key) {
    Answer answer;
    leader_->shard->reads().Read(ReadRequest{key}, Into(answer));
    cluster_.executor().RunFor(10ms);
    return answer;
  }
  // With `old_value`, no hint spares the replicas the read. HintCollectorTest covers hints.
  Answer StartPut(const std::string& key, const std::string& value,
                  const char* old_value = nullptr) {
    Answer answer;
    Command put{.key = key, .value = value};
    if (old_value != nullptr) put.condition = {ConditionKind::kValueIs, 0, old_value};
    leader_->shard->Write(put, Into(answer));
    cluster_.executor().RunFor(10ms);
    return answer;
  }
  RpcResponse Await(const Answer& answer) {
    EXPECT_TRUE(cluster_.executor().RunUntil([&] { return answer->has_value(); }));
    return answer->value_or(RpcResponse{Errc::kOutcomeUnknown});
  }

  HostCluster cluster_{3};
  HostNode* leader_ = nullptr;
};

TEST_F(ColdRowsTest, ASlowReadDelaysNoOtherRead) {
  const Answer slow = StartGet("a");
  leader_->read_delay = 1ms;
  EXPECT_EQ(ValueOf(cluster_.Get("b")), "2");
  EXPECT_EQ(ValueOf(cluster_.Get("c")), ErrcName(Errc::kNotFound));
  EXPECT_FALSE(slow->has_value());
  EXPECT_EQ(ValueOf(Await(slow)), "1");
}

TEST_F(ColdRowsTest, AKeyThatIsPutWhileItsRangeIsMeasuredIsNotSkipped) {
  const auto start_scan = [this] {
    Answer answer;
    leader_->shard->reads().Scan(ScanRequest{.prefix = "queue/"}, Into(answer));
    cluster_.executor().RunFor(10ms);
    return answer;
  };
  const Answer first = start_scan();
  leader_->read_delay = 1ms;
  Verdict(cluster_.Put("queue/1", "v"));
  ASSERT_FALSE(first->has_value());
  cluster_.executor().RunFor(1s);
  Verdict(cluster_.Put("queue/2", "v"));
  EXPECT_EQ(Decode<ScanResult>(Await(start_scan()).body)->rows.size(), 2u);
}

TEST_F(ColdRowsTest, AGetThatMissedInlineDoesNotSearchTheMemoryAgain) {
  Verdict(cluster_.Put("warm", "1"));
  ASSERT_EQ(ValueOf(cluster_.Get("warm")), "1");
  ASSERT_TRUE(leader_->shard->reads().TryRead({"warm"}).has_value());
  ASSERT_FALSE(leader_->shard->reads().TryRead({"a"}).has_value());
  leader_->cold = false;  // so a second search would answer at once
  EXPECT_TRUE(StartGet("b")->has_value());
  const Answer missed = StartGet("a");
  EXPECT_FALSE(missed->has_value());
  EXPECT_TRUE(StartGet("a")->has_value());
  EXPECT_EQ(ValueOf(Await(missed)), "1");
}

TEST_F(ColdRowsTest, AGetThatMissedInlineSeesALaterWrite) {
  Verdict(cluster_.Put("warm", "1"));
  ASSERT_EQ(ValueOf(cluster_.Get("warm")), "1");
  ASSERT_TRUE(leader_->shard->reads().TryRead({"warm"}).has_value());
  ASSERT_FALSE(leader_->shard->reads().TryRead({"a"}).has_value());
  Verdict(cluster_.Put("a", "2"));
  EXPECT_EQ(ValueOf(Await(StartGet("a"))), "2");
}

TEST_F(ColdRowsTest, AScanAndAMultiGetSeeOneState) {
  Answer scan;
  Answer many;
  leader_->shard->reads().Scan(ScanRequest{}, Into(scan));
  leader_->shard->reads().ReadMany({{"a", "b"}}, Into(many));
  cluster_.executor().RunFor(10ms);
  leader_->read_delay = 1ms;
  Verdict(cluster_.Put("b", "later"));
  ASSERT_FALSE(scan->has_value() || many->has_value());
  EXPECT_EQ(Decode<ScanResult>(Await(scan).body).value().rows.at(1).value, "2");
  EXPECT_EQ(Decode<ReadManyResult>(Await(many).body).value().rows.at(1).value, "2");
}

TEST_F(ColdRowsTest, WritesWaitForTheOldRowAndStayInOrder) {
  const Answer replaces = StartPut("a", "3", "1");
  leader_->read_delay = 1ms;
  const Answer creates = StartPut("c", "4");
  const Answer again = StartPut("a", "5", "3");
  EXPECT_FALSE(replaces->has_value() || creates->has_value());
  EXPECT_EQ(leader_->host->replica().chosen().value, leader_->host->facts().applied.value + 3);
  EXPECT_FALSE(Verdict(Await(replaces)).created);
  EXPECT_TRUE(Verdict(Await(creates)).created);
  EXPECT_EQ(Verdict(Await(again)).version, Verdict(Await(replaces)).version + 2);
  EXPECT_EQ(leader_->host->facts().keys, 3U);
}

TEST_F(ColdRowsTest, ALinearizableReadWaitsForChosenWrites) {
  const Answer put = StartPut("a", "3", "1");
  ASSERT_FALSE(put->has_value());
  EXPECT_EQ(ValueOf(cluster_.Get("a")), "3");
}

TEST_F(ColdRowsTest, ClosingAnswersPendingReadsOnce) {
  const Answer get = StartGet("a");
  leader_->host->Close();
  ASSERT_TRUE(get->has_value());
  EXPECT_EQ((*get)->code, Errc::kUnavailable);
  cluster_.executor().RunFor(1s);
}

// The rows that the read would find may be removed meanwhile.
TEST_F(ColdRowsTest, ASplitRefusesAPendingReadAndAWaitingPinAtOnce) {
  HostNode& follower = cluster_.Follower();
  cluster_.executor().RunFor(1s);
  follower.cut_off = true;
  follower.read_delay = 500ms;
  Answer read;
  follower.shard->reads().Read(ReadRequest{"a", Consistency::kStale}, Into(read));
  Answer pin;
  follower.shard->pinner().WhenApplied(
      Slot{1000}, [](RpcReply&& /*reply*/) { ADD_FAILURE(); }, Into(pin));
  ASSERT_FALSE(read->has_value() || pin->has_value());

  const ShardRange range{HostCluster::kShard, 3, 2};
  const Slot slot = follower.host->replica().chosen().Next();
  const consensus::Decree split = consensus::MakeSplit({}, range, {{ReplicaId{9}, NodeId{1}}}, {});
  follower.host->Receive({HostCluster::kShard,
                          {leader_->host->key().replica, leader_->node()},
                          {follower.host->key().replica, follower.node()},
                          consensus::Learned{{}, slot, slot, {split}}});
  cluster_.executor().RunFor(10ms);
  for (const Answer& answer : {read, pin}) {
    EXPECT_EQ(RangeInRefusal(answer->value_or(RpcResponse())), range.Lower());
  }
  cluster_.executor().RunFor(2s);  // the read ends, and Into would notice a second response
}

TEST_F(ColdRowsTest, TheQueueOfReadsIsBounded) {
  int refused = 0;
  const std::uint64_t limit = leader_->shard->machine().quotas().scale * 4096;
  for (std::uint64_t i = 0; i < limit + 4; ++i) {
    leader_->shard->reads().Read(ReadRequest{"a"},
                                 [&](const RpcResponse& r) { refused += r.code == Errc::kBusy; });
  }
  cluster_.executor().RunFor(1s);
  EXPECT_EQ(refused, 4);
}

TEST_F(ColdRowsTest, AFollowerThatFallsFarBehindStopsWaitingForItsReads) {
  leader_->cold = false;
  HostNode& follower = cluster_.Follower();
  follower.read_delay = 1000s;
  follower.config_.flush_bytes = 10'000;
  for (int i = 0; i < 100; ++i) Verdict(cluster_.Add(std::to_string(i), 1000));
  cluster_.executor().RunFor(1s);
  const std::uint64_t behind = leader_->host->facts().keys - follower.host->facts().keys;
  EXPECT_GT(behind, 0U);
  EXPECT_LE(behind, 20U);
}

TEST_F(ColdRowsTest, ALeaderWhoseReadsHangTransfersLeadership) {
  leader_->read_delay = 1000s;
  const Answer get = StartGet("a");
  const Answer put = StartPut("b", "3", "2");
  cluster_.executor().RunFor(1s);
  EXPECT_TRUE(leader_->host->leading()) << "a slow read is no reason";
  cluster_.executor().RunFor(2s);
  EXPECT_FALSE(leader_->host->leading());
  EXPECT_EQ(Await(put).code, Errc::kOutcomeUnknown) << "it blocked on the disk to apply the put";
  EXPECT_EQ(ValueOf(cluster_.Get("b")), "3");
  EXPECT_EQ(ValueOf(cluster_.Get("a")), "1");
}

}  // namespace
}  // namespace decree::node

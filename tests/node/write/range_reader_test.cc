// A leader reads a checked range once, beside its other writes, and no other replica reads it
// (T16). All times are virtual.
#include <gtest/gtest.h>

#include "tests/node/host_cluster.h"
#include "tests/txn/shard_fixture.h"

namespace decree::node {
namespace {

class RangeReaderTest : public testing::Test {
 protected:
  RangeReaderTest() {
    cluster_.OpenVoters(3);
    leader_ = cluster_.AwaitLeader();
  }

  // Writes a range that is too large for a worker to read. Followers never finish reading it.
  BatchOp Fill(int keys = 4, std::size_t value_bytes = 100'000, const std::string& prefix = "r/") {
    txn::RangeDigest digest;
    for (int i = 0; i < keys; ++i) {
      const std::string key = prefix + std::to_string(i);
      digest.Add(key, Verdict(cluster_.Put(key, std::string(value_bytes, 'v'))).version);
    }
    for (auto& [id, node] : cluster_.nodes()) node->read_delay = 1h;
    SetReadDelay(1s);
    return txn::RangeCheck{.range = {prefix}, .digests = digest.Take()}.ToOp();
  }
  void SetReadDelay(Duration delay) { cluster_.NodeOf(*leader_).read_delay = delay; }
  void Commit(const BatchOp& check, const std::string& key = "count") {
    leader_->Write(txn::BatchOf({check, txn::PutOp(key)}), [this](const RpcResponse& answer) {
      codes_.push_back(answer.code == Errc::kOk ? Verdict(answer).code : answer.code);
    });
  }
  void RunFor(Duration time) { cluster_.executor().RunFor(time); }
  void ExpectAnswers(const std::vector<Errc>& codes) {
    cluster_.executor().RunUntil([&] { return codes_.size() == codes.size(); }, 60s);
    EXPECT_EQ(codes_, codes);
  }
  void ExpectEqualReplicas() {
    RunFor(2s);
    for (auto& [id, node] : cluster_.nodes()) {
      EXPECT_EQ(node->host->facts().applied, leader_->host().facts().applied) << id.value;
      EXPECT_EQ(node->host->facts().apply_hash, leader_->host().facts().apply_hash) << id.value;
    }
  }

  HostCluster cluster_{3};
  KvShard* leader_ = nullptr;
  std::vector<Errc> codes_;
};

TEST_F(RangeReaderTest, PutsPassACommitAndFollowersReadNothing) {
  Commit(Fill(300, 10'000));
  int puts = 0;
  for (; codes_.empty() && puts < 1000; ++puts) {
    ASSERT_TRUE(Verdict(cluster_.Put("other" + std::to_string(puts), "v")).created);
    RunFor(10ms);
  }
  EXPECT_GT(puts, 50);
  ExpectAnswers({Errc::kOk});
  ExpectEqualReplicas();
}

TEST_F(RangeReaderTest, ResendsShareOneRead) {
  const BatchOp check = Fill();
  for (int i = 0; i < 4; ++i) {
    Commit(check);
    RunFor(600ms);
    SetReadDelay(1h);
  }
  EXPECT_EQ(codes_, std::vector(4, Errc::kOk));
}

TEST_F(RangeReaderTest, AWriteDuringTheReadFailsTheCheck) {
  Commit(Fill());
  RunFor(100ms);
  cluster_.Put("r/new", "v");
  ExpectAnswers({Errc::kPreconditionFailed});
  ExpectEqualReplicas();
}

TEST_F(RangeReaderTest, AWriteAfterTheHintFailsTheCheck) {
  const BatchOp check = Fill();
  Commit(check, "r/first");
  Commit(check, "r/second");
  ExpectAnswers({Errc::kOk, Errc::kPreconditionFailed});
  ExpectEqualReplicas();
}

TEST_F(RangeReaderTest, ALongReadKeepsItsLeaderAndItsChangesThroughSleep) {
  Commit(Fill(60, 1'000'000));
  ASSERT_TRUE(cluster_.executor().RunUntil([this] { return leader_->host().replica().asleep(); }));
  cluster_.Put("r/0", "v");
  ExpectAnswers({Errc::kPreconditionFailed});
}

TEST_F(RangeReaderTest, ManyRangesTakeTurns) {
  std::vector<BatchOp> checks(40);
  for (std::size_t i = 0; i < checks.size(); ++i)
    checks[i] = Fill(1, 300'000, std::to_string(i) + "/");
  for (const BatchOp& check : checks) Commit(check);
  RunFor(1500ms);
  EXPECT_EQ(codes_.size(), 16U);
  ExpectAnswers(std::vector(checks.size(), Errc::kOk));
}

TEST_F(RangeReaderTest, APrepareTakesNoLateLockAndItsNextAttemptFindsTheRangeRead) {
  const BatchOp check = Fill();
  EXPECT_EQ(cluster_.Write(txn::PrepareOf(1, {check})).code, Errc::kBusy);
  SetReadDelay(1h);
  RunFor(8s);
  EXPECT_EQ(Verdict(cluster_.Write(store::DeleteCommand("r/absent"))).code, Errc::kOk);
  EXPECT_EQ(Verdict(cluster_.Write(txn::PrepareOf(2, {check}))).code, Errc::kOk);
  ExpectEqualReplicas();
}

TEST_F(RangeReaderTest, ACommitWhoseReadHangsGoesToTheNextLeader) {
  const BatchOp check = Fill();
  SetReadDelay(1h);
  Commit(check);
  ExpectAnswers({Errc::kNotLeader});
  leader_ = cluster_.AwaitLeader();
  SetReadDelay(1s);
  Commit(check);
  ExpectAnswers({Errc::kNotLeader, Errc::kOk});
  ExpectEqualReplicas();
}

TEST_F(RangeReaderTest, AReplayReadsNothing) {
  Commit(Fill());
  ExpectAnswers({Errc::kOk});
  HostNode& follower = cluster_.Follower();
  const ReplicaId replica = follower.host->key().replica;
  follower.Crash();
  follower.OpenReplica(replica, cluster_.Genesis(3));
  cluster_.Put("other", "v");
  ExpectEqualReplicas();
}

}  // namespace
}  // namespace decree::node

#include "server/node/group/replica_driver.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <variant>
#include <vector>

#include "kv/api/payload.h"
#include "tests/node/host_cluster.h"

namespace decree::node {
namespace {

class ReplicaDriverTest : public testing::Test {
 protected:
  ReplicaDriverTest() {
    cluster_.OpenVoters(3);
    Verdict(cluster_.Put("a", "0"));
    cluster_.executor().RunFor(110ms);
    leader_ = cluster_.AwaitLeader();
    cluster_.on_send = [this](const consensus::Envelope& envelope) {
      accepts_ += std::holds_alternative<consensus::Accept>(envelope.message) ? 1 : 0;
    };
  }

  void Put(const std::string& value) {
    leader_->Write({.key = "a", .value = value},
                   [this](const RpcResponse& response) { codes_.push_back(response.code); });
  }
  bool ReadsAtOnce() {
    return leader_->reads().TryRead({"a", Consistency::kLinearizable}).has_value();
  }

  HostCluster cluster_{3};
  KvShard* leader_ = nullptr;
  int accepts_ = 0;
  std::vector<Errc> codes_;
};

TEST_F(ReplicaDriverTest, TheWritesOfATurnShareASlot) {
  const Slot before = leader_->host().replica().chosen();
  for (int i = 0; i < 5; ++i) Put("1");
  EXPECT_EQ(leader_->host().replica().inflight(), 0U);
  cluster_.executor().RunFor(10ms);
  EXPECT_EQ(codes_, std::vector(5, Errc::kOk));
  EXPECT_EQ(leader_->host().replica().chosen(), before.Next());
  EXPECT_EQ(accepts_, 2);
}

TEST_F(ReplicaDriverTest, AHostThatClosesBeforeThePassSendsAndWritesNothing) {
  const Slot slot = leader_->host().replica().chosen().Next();
  Put("1");
  leader_->host().Close();
  cluster_.executor().RunFor(10ms);
  EXPECT_EQ(codes_, std::vector{Errc::kUnavailable});
  EXPECT_EQ(accepts_, 0);
  EXPECT_EQ(leader_->host().replica().VoteAt(slot), nullptr);
}

TEST_F(ReplicaDriverTest, AHostThatClosesBeforeTheSyncIsNotToldOfIt) {
  const Slot before = leader_->host().replica().chosen();
  Put("1");
  ASSERT_TRUE(cluster_.executor().RunUntil([&] { return accepts_ > 0; }));
  leader_->host().Close();
  cluster_.executor().RunFor(10ms);
  EXPECT_EQ(codes_, std::vector{Errc::kOutcomeUnknown});
  EXPECT_EQ(leader_->host().replica().chosen(), before);
}

TEST_F(ReplicaDriverTest, ADrivenReplicaIsReportedOnce) {
  ReplicaDriver& driver = cluster_.NodeOf(*leader_).driver;
  EXPECT_EQ(driver.TakeChanged(), std::vector{leader_->host().key()});
  EXPECT_TRUE(driver.TakeChanged().empty());
  Verdict(cluster_.Put("a", "1"));
  EXPECT_EQ(driver.TakeChanged(), std::vector{leader_->host().key()});
}

TEST_F(ReplicaDriverTest, AGetNeedsNoPassUntilTheLeaseEnds) {
  ASSERT_EQ(ValueOf(cluster_.Get("a")), "0");
  ASSERT_TRUE(ReadsAtOnce());
  cluster_.NodeOf(*leader_).cut_off = true;
  const Instant end = leader_->host().replica().LeaseUntil().value();
  cluster_.executor().RunFor(end - cluster_.executor().Now() - 1ns);
  EXPECT_TRUE(ReadsAtOnce());
  cluster_.executor().RunFor(1ns);
  EXPECT_FALSE(ReadsAtOnce());
}

TEST_F(ReplicaDriverTest, LeasedGetsKeepAShardAwake) {
  for (int i = 0; i < 300; ++i) {
    ASSERT_FALSE(leader_->host().replica().asleep());
    ASSERT_EQ(ValueOf(cluster_.Get("a")), "0");
    cluster_.executor().RunFor(100ms);
  }
}

}  // namespace
}  // namespace decree::node

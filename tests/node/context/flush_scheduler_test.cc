#include "server/node/context/flush_scheduler.h"

#include <gtest/gtest.h>

#include <array>
#include <cstdlib>
#include <utility>

#include "kv/base/process_exit.h"
#include "tests/node/host_cluster.h"

namespace decree::node {
namespace {

ReplicaKey KeyOfShard(std::uint32_t shard) { return {ShardId{shard}, ReplicaId{1}}; }

class FlushSchedulerTest : public ::testing::Test {
 protected:
  using Shards = std::vector<std::uint32_t>;

  FlushSchedulerTest() {
    for (const std::uint32_t shard : {0, 1, 2}) {
      scheduler_.Add(KeyOfShard(shard), {[this, shard] { flushed_.push_back(shard); },
                                         [this, shard] { resumed_.push_back(shard); }});
    }
  }

  MemoryBudget budget_{.unflushed_bytes = 900};
  FlushScheduler scheduler_{budget_};
  Shards flushed_;
  Shards resumed_;
};

TEST_F(FlushSchedulerTest, FlushesTheLargestReplicaEvenIfItIsIdle) {
  scheduler_.Update(KeyOfShard(1), {400, 400});
  scheduler_.Update(KeyOfShard(0), {200, 200});
  EXPECT_EQ(flushed_, Shards{});
  scheduler_.Update(KeyOfShard(2), {1, 1});
  EXPECT_EQ(flushed_, Shards{1});
  scheduler_.Update(KeyOfShard(2), {100, 100});
  EXPECT_EQ(flushed_, Shards{1}) << "a running flush is going to free enough";
}

TEST_F(FlushSchedulerTest, FlushesGrowWithTheShardAsFarAsMemoryAllows) {
  EXPECT_EQ(scheduler_.FlushBytes(4, 0), 4u);
  EXPECT_EQ(scheduler_.FlushBytes(4, 70), 32u);
  EXPECT_EQ(scheduler_.FlushBytes(4, 1'000'000), 64u);
  EXPECT_EQ(scheduler_.FlushBytes(100, 1'000'000), 180u);
}

TEST(FlushSizeTest, WithoutABudgetOnlyFewReplicasGetLargeFlushes) {
  const MemoryBudget unlimited;
  FlushScheduler scheduler(unlimited);
  EXPECT_EQ(scheduler.FlushBytes(4, 1'000'000), 64u);
  for (std::uint32_t shard = 0; shard < 64; ++shard)
    scheduler.Add(KeyOfShard(shard), {[] {}, [] {}});
  EXPECT_EQ(scheduler.FlushBytes(4, 1'000'000), 4u);
}

// Writes go round the first `written` of 32 replicas, which flush by themselves at kSize.
class EvenWrites {
 public:
  static constexpr std::uint64_t kSize = 1000;
  struct Flush {
    std::uint64_t at;  // the bytes written to all replicas before it
    std::uint64_t bytes;
  };

  explicit EvenWrites(std::uint32_t written, int cycles) {
    for (std::uint32_t shard = 0; shard < held_.size(); ++shard) {
      scheduler_.Add(KeyOfShard(shard), {[this, shard] { Record(shard); }, [] {}});
    }
    for (; total_ < cycles * kSize * written; ++total_) {
      const auto shard = static_cast<std::uint32_t>(total_ % written);
      if (++held_[shard] == kSize) Record(shard);
      const std::uint64_t held = held_[shard];
      scheduler_.Update(KeyOfShard(shard), {held, held, static_cast<double>(held) / kSize});
    }
  }

  const std::vector<Flush>& flushes() const { return flushes_; }

 private:
  void Record(std::uint32_t shard) { flushes_.push_back({total_, std::exchange(held_[shard], 0)}); }

  const MemoryBudget unlimited_;
  FlushScheduler scheduler_{unlimited_};
  std::array<std::uint64_t, 32> held_{};
  std::uint64_t total_ = 0;
  std::vector<Flush> flushes_;
};

TEST(FlushStaggerTest, ReplicasThatFillEquallyFastFlushInTurns) {
  const EvenWrites writes(32, 6);
  const auto& flushes = writes.flushes();
  ASSERT_GT(flushes.size(), 5u * 32);
  for (std::size_t i = 8; i < flushes.size(); ++i) {
    EXPECT_GE(flushes[i].at - flushes[i - 8].at, 5 * EvenWrites::kSize) << "flush " << i;
  }
  for (std::size_t i = 0; i < flushes.size(); ++i) {
    EXPECT_GE(flushes[i].bytes, i < 32 ? 250u : 950u) << "flush " << i;
  }
}

TEST(FlushStaggerTest, ASingleWrittenReplicaKeepsItsFlushSize) {
  const EvenWrites writes(1, 6);
  ASSERT_EQ(writes.flushes().size(), 6u);
  for (const auto& flush : writes.flushes()) EXPECT_EQ(flush.bytes, EvenWrites::kSize);
}

TEST_F(FlushSchedulerTest, ProposalsWaitAboveTheLimitUntilMemoryIsFree) {
  for (const std::uint32_t shard : {1, 2}) scheduler_.Update(KeyOfShard(shard), {1, 0});
  scheduler_.Update(KeyOfShard(0), {901, 0});
  EXPECT_FALSE(scheduler_.AdmitProposal(KeyOfShard(0), 1));
  EXPECT_FALSE(scheduler_.AdmitProposal(KeyOfShard(1), 151));
  EXPECT_FALSE(scheduler_.AdmitProposal(KeyOfShard(1), 151));
  EXPECT_TRUE(scheduler_.AdmitReplication(KeyOfShard(2), 151));
  scheduler_.Update(KeyOfShard(0), {1200, 0});
  EXPECT_FALSE(scheduler_.AdmitReplication(KeyOfShard(2), 151));
  EXPECT_EQ(resumed_, Shards{});
  scheduler_.Remove(KeyOfShard(0));
  EXPECT_EQ(resumed_, Shards{1});
  EXPECT_TRUE(scheduler_.AdmitProposal(KeyOfShard(1), 151));
}

TEST_F(FlushSchedulerTest, ExitHandlersGetBoundedRoomBesideFlushesThatNeverFinish) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const auto admits_at = [this](std::uint64_t bytes) {
    scheduler_.Update(KeyOfShard(0), {bytes, 0});
    return scheduler_.AdmitProposal(KeyOfShard(0), 1);
  };
  EXPECT_FALSE(admits_at(901));
  const auto exiting = [&] {
    EndMaintenanceForExit();
    std::_Exit(admits_at(900 + (32 << 20)) && !admits_at(901 + (32 << 20)) ? 0 : 1);
  };
  EXPECT_EXIT(exiting(), ::testing::ExitedWithCode(0), "");
}

TEST_F(FlushSchedulerTest, AHangingFlushLeavesOtherReplicasHalfOfAShare) {
  scheduler_.Update(KeyOfShard(0), {2000, 0});
  EXPECT_TRUE(scheduler_.AdmitProposal(KeyOfShard(1), 150));
  scheduler_.Update(KeyOfShard(1), {150, 150});
  EXPECT_FALSE(scheduler_.AdmitProposal(KeyOfShard(1), 150));
  EXPECT_EQ(flushed_, Shards{1});
  scheduler_.Update(KeyOfShard(1), {});
  EXPECT_EQ(resumed_, Shards{1});
  EXPECT_TRUE(scheduler_.AdmitProposal(KeyOfShard(1), 150));
}

TEST_F(FlushSchedulerTest, AWriteLargerThanAShareDoesNotWaitForAHangingFlush) {
  scheduler_.Update(KeyOfShard(0), {1200, 0});
  scheduler_.Update(KeyOfShard(1), {10, 10});
  EXPECT_FALSE(scheduler_.AdmitProposal(KeyOfShard(1), 500));
  EXPECT_EQ(flushed_, Shards{1});
  scheduler_.Update(KeyOfShard(1), {});
  EXPECT_TRUE(scheduler_.AdmitProposal(KeyOfShard(1), 500));
  EXPECT_TRUE(scheduler_.AdmitReplication(KeyOfShard(1), 500));
  scheduler_.Update(KeyOfShard(0), {1400, 0});
  EXPECT_FALSE(scheduler_.AdmitProposal(KeyOfShard(1), 500)) << "the excess is bounded";
}

TEST_F(FlushSchedulerTest, OpenReplicasTakeAtMostHalfOfTheLimit) {
  budget_.unflushed_charge_bytes = 1000;
  scheduler_.Update(KeyOfShard(0), {300, 300});
  EXPECT_EQ(flushed_, Shards{});
  scheduler_.Update(KeyOfShard(0), {301, 301});
  EXPECT_EQ(flushed_, Shards{0});
}

class HostMemoryTest : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kLimitBytes = 100'000;

  HostMemoryTest() {
    for (auto& [id, node] : cluster_.nodes()) node->config_.memory.unflushed_bytes = kLimitBytes;
    cluster_.OpenVoters(3);
    leader_ = &cluster_.node(cluster_.AwaitLeader()->host().key().replica.value);
  }
  // Another replica of the worker, which cannot flush.
  static void Occupy(HostNode& node) {
    node.flush_scheduler().Add(KeyOfShard(99), {[] {}, [] {}});
    node.flush_scheduler().Update(KeyOfShard(99), {2 * kLimitBytes, 0});
  }
  void StartLargeWrite() {
    leader_->shard->Write({.key = "large", .value = std::string(kLimitBytes / 2, 'v')},
                          [this](const RpcResponse& response) { outcome_ = response.code; });
  }

  std::optional<Errc> outcome_;
  HostCluster cluster_{3};
  HostNode* leader_ = nullptr;
};

TEST_F(HostMemoryTest, EveryReplicaKeepsItsLogWithinTheBudget) {
  for (auto& [id, node] : cluster_.nodes()) {
    node->config_.memory.log_tail_bytes = 10'000;
    node->config_.kept_log_bytes = 40'000;
  }
  for (int i = 0; i < 200; ++i) {
    ASSERT_EQ(cluster_.Put(std::to_string(i), std::string(4000, 'v')).code, Errc::kOk);
  }
  cluster_.executor().RunFor(1s);
  for (auto& [id, node] : cluster_.nodes()) {
    EXPECT_LT(node->host->replica().log_bytes(), kLimitBytes);
  }
}

TEST_F(HostMemoryTest, AWriteWaitsForMemoryAndThenSucceeds) {
  Occupy(*leader_);
  StartLargeWrite();
  cluster_.executor().RunFor(1s);
  EXPECT_EQ(outcome_, std::nullopt);
  leader_->flush_scheduler().Remove(KeyOfShard(99));
  cluster_.executor().RunFor(10ms);
  EXPECT_EQ(outcome_, Errc::kOk);
}

TEST_F(HostMemoryTest, ALeaderThatGetsNoMemoryTransfersLeadership) {
  Occupy(*leader_);
  StartLargeWrite();
  cluster_.executor().RunFor(5s);
  EXPECT_EQ(outcome_, Errc::kNotLeader);
  EXPECT_NE(cluster_.AwaitLeader(), leader_->shard.get());
}

TEST_F(HostMemoryTest, AFollowerThatCannotStoreAWriteIsNotSentItAgainAndAgain) {
  HostNode& follower = cluster_.Follower();
  int copies = 0;
  cluster_.on_send = [&](const consensus::Envelope& sent) {
    const auto* accept = std::get_if<consensus::Accept>(&sent.message);
    const auto* page = std::get_if<consensus::Learned>(&sent.message);
    if (sent.to.node == follower.node())
      copies += (accept && !accept->decrees.empty()) || (page && !page->decrees.empty()) ? 1 : 0;
  };
  Occupy(follower);
  StartLargeWrite();
  cluster_.executor().RunFor(2s);
  cluster_.on_send = nullptr;
  EXPECT_EQ(outcome_, Errc::kOk);
  EXPECT_EQ(copies, 1);
}

TEST_F(HostMemoryTest, AFollowerWithoutMemoryCatchesUpLater) {
  HostNode& follower = cluster_.Follower();
  Occupy(follower);
  StartLargeWrite();
  cluster_.executor().RunFor(2s);
  EXPECT_EQ(outcome_, Errc::kOk);
  EXPECT_EQ(follower.host->facts().keys, 0U);
  EXPECT_TRUE(leader_->host->leading());
  follower.flush_scheduler().Remove(KeyOfShard(99));
  cluster_.executor().RunFor(2s);
  EXPECT_EQ(follower.host->facts().keys, 1U);
}

}  // namespace
}  // namespace decree::node

#include "kv/state/shard_quotas.h"

#include <gtest/gtest.h>

#include "tests/store/machine_fixture.h"

namespace decree::store {
namespace {

// A shard of a store with 64 has room for two answers and two sessions.
class ShardQuotasTest : public testing::Test {
 protected:
  ShardQuotasTest() { Reopen(); }
  void Reopen() {
    replica_.Reopen(
        {.bytes = 1000},
        {.sessions = 2, .idempotency = {.bytes = 2 * kAnswerSize, .purged_per_slot = 2}});
  }
  bool Claim() {
    return replica_.Do({.kind = CommandKind::kClaim, .once = OnceToken{++names_}}).code ==
           Errc::kOk;
  }
  int ClaimAll() {
    int accepted = 0;
    while (accepted < 1000 && Claim()) ++accepted;
    return accepted;
  }

  static constexpr std::uint64_t kAnswerSize = 107;
  MachineOnDisk replica_;
  std::uint64_t names_ = 0;
};

TEST_F(ShardQuotasTest, FromLevel4OneShardHoldsAsMuchAs64) {
  EXPECT_EQ(ClaimAll(), 2);
  replica_.EnterLevel4();
  EXPECT_EQ(ClaimAll(), 126);

  for (std::uint64_t client = 1; client <= 200; ++client) replica_.Do(OpenCommand(client));
  std::vector<std::string> prefixes(5000);
  for (std::size_t i = 0; i < prefixes.size(); ++i) prefixes[i] = "{" + std::to_string(i) + "}";
  replica_.Do({.kind = CommandKind::kWatch, .value = Encode(prefixes)});
  for (int i = 0; i < 100; ++i) replica_.Do(PutCommand("k", std::string(1000, 'v')));
  const QuotaUsage used = replica_.machine().Usage();
  EXPECT_EQ(used.sessions, 128U);
  EXPECT_EQ(used.prefixes, 4096U);
  EXPECT_NEAR(static_cast<double>(used.history_bytes), 61'500, 2500);
}

TEST_F(ShardQuotasTest, AStoreOfManyShardsKeepsItsLimits) {
  replica_.EnterLevel4(10);
  EXPECT_EQ(ClaimAll(), 2);
}

TEST_F(ShardQuotasTest, AHalfThatKeepsAllOfTheLoadIsWarnedBeforeItsInheritanceEnds) {
  const LimitFacts facts{.root_depth = 6, .inherited = {.answer_bytes = 140}};
  const Quota late = QuotasOf({.idempotency = {100, 1000}}, {}, facts, 7, 600).answer_bytes;
  EXPECT_EQ(late.total(), 240U);
  EXPECT_EQ(late.Percent(140), 84U);
}

TEST_F(ShardQuotasTest, WhatAHalfInheritsDoesNotUseUpItsLimit) {
  replica_.EnterLevel4();
  ASSERT_EQ(ClaimAll(), 128);
  replica_.Split();
  Reopen();
  const KvMachine& machine = replica_.machine();
  EXPECT_EQ(machine.quotas().answer_bytes.Percent(machine.Usage().answer_bytes), 0U);
  EXPECT_EQ(machine.NextExpiry(), replica_.time_ms() + IdempotencyLimits().kept_ms);
  EXPECT_EQ(ClaimAll(), 64);
  EXPECT_EQ(machine.quotas().answer_bytes.Percent(machine.Usage().answer_bytes), 100U);

  replica_.PassTime(IdempotencyLimits().kept_ms + 1);
  EXPECT_TRUE(Claim()) << "the expired answers are not purged yet";
  for (int i = 0; i < 100; ++i) replica_.PassTime(1);
  EXPECT_EQ(ClaimAll(), 63);
}

TEST_F(ShardQuotasTest, BelowLevel4AFullTableRefusesUntilItsPurgeHasMadeRoom) {
  replica_.Reopen({.bytes = 1000}, {.idempotency = {.bytes = 8 * kAnswerSize}});
  ASSERT_EQ(ClaimAll(), 8);
  Reopen();
  replica_.PassTime(IdempotencyLimits().kept_ms + 1);
  EXPECT_FALSE(Claim());
  for (int i = 0; i < 4; ++i) replica_.PassTime(1);
  EXPECT_TRUE(Claim());
}

}  // namespace
}  // namespace decree::store

#include "server/node/replica/purge_budget.h"

#include <gtest/gtest.h>

#include <vector>

#include "kv/state/state_machine.h"

namespace decree::node {
namespace {

class PurgeBudgetTest : public ::testing::Test {
 protected:
  // Keys that so many shards may remove in ten seconds, each proposing every millisecond.
  std::vector<std::size_t> Removed(std::size_t shards, bool clients, const CommandBatch& batch) {
    std::vector<PurgePacer> pacers(shards, PurgePacer(budget_));
    std::vector<std::size_t> removed(shards);
    for (Instant now = Instant{} + 1h; now < Instant{} + 1h + 10s; now = now + 1ms) {
      if (clients) budget_.OnClientRequest(now);
      for (std::size_t i = 0; i < shards; ++i) removed[i] += pacers[i].LimitFor(batch, now);
    }
    return removed;
  }
  PurgeBudget budget_;
};

TEST_F(PurgeBudgetTest, WithoutClientsEveryShardRemovesAtFullSpeed) {
  for (const std::size_t keys : Removed(20, false, {})) {
    EXPECT_EQ(keys, 200 * store::kPurgedKeysPerSlot);
  }
}

TEST_F(PurgeBudgetTest, WithClientsTheShardsShareTheRateAndNoneStarves) {
  std::size_t total = 0;
  for (const std::size_t keys : Removed(20, true, {})) {
    EXPECT_GE(keys, 200u);
    total += keys;
  }
  EXPECT_NEAR(static_cast<double>(total), 10 * PurgeBudget::kKeysPerSecond, 6'000);
}

TEST_F(PurgeBudgetTest, RemovalKeepsUpWithAnyRateOfPutsWithATtl) {
  Command put;
  put.ttl_ms = 1;
  const CommandBatch batch{0, std::vector<Command>(100, put)};
  EXPECT_GE(Removed(1, true, batch).front(), 100u * 10'000);
}

}  // namespace
}  // namespace decree::node

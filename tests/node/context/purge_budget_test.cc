#include "server/node/context/purge_budget.h"

#include <gtest/gtest.h>

#include <vector>

#include "kv/state/state_machine.h"

namespace decree::node {
namespace {

class PurgeBudgetTest : public ::testing::Test {
 protected:
  // Keys that so many shards may remove in ten seconds, each proposing every millisecond.
  std::vector<std::size_t> Removed(std::size_t shards, bool clients, std::size_t puts_with_ttl) {
    std::vector<PurgePacer> pacers(shards, PurgePacer(budget_));
    std::vector<std::size_t> removed(shards);
    for (Instant now = Instant{} + 1h; now < Instant{} + 1h + 10s; now = now + 1ms) {
      if (clients) clients_.OnRequest(now);
      for (std::size_t i = 0; i < shards; ++i) removed[i] += pacers[i].LimitFor(puts_with_ttl, now);
    }
    return removed;
  }
  ClientActivity clients_;
  PurgeBudget budget_{clients_};
};

TEST_F(PurgeBudgetTest, WithoutClientsEveryShardRemovesAtFullSpeed) {
  for (const std::size_t keys : Removed(20, false, 0)) {
    EXPECT_EQ(keys, 200 * store::kPurgedKeysPerSlot);
  }
}

TEST_F(PurgeBudgetTest, WithClientsTheShardsShareTheRateAndNoneStarves) {
  std::size_t total = 0;
  for (const std::size_t keys : Removed(20, true, 0)) {
    EXPECT_GE(keys, 200u);
    total += keys;
  }
  EXPECT_NEAR(static_cast<double>(total), 10 * PurgeBudget::kKeysPerSecond, 6'000);
}

TEST_F(PurgeBudgetTest, RemovalKeepsUpWithAnyRateOfPutsWithATtl) {
  EXPECT_GE(Removed(1, true, 100).front(), 100u * 10'000);
}

}  // namespace
}  // namespace decree::node

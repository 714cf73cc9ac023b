#include "tests/sim/checkers/bank_judge.h"

#include <gtest/gtest.h>

namespace decree::sim {
namespace {

TEST(BankJudgeTest, RejectsAWrongTotal) {
  World world(1);
  BankJudge judge(world);
  judge.SawAll("a reader", {{"a", -5}, {"b", 5}});
  EXPECT_TRUE(world.failures().empty());
  judge.SawAll("a reader", {{"a", -5}, {"b", 0}});
  EXPECT_EQ(world.failures().size(), 1u);
}

TEST(BankJudgeTest, OnlyAnUnknownOutcomeLeavesABalanceOpen) {
  World world(1);
  BankJudge judge(world);
  judge.Transferred({{"a", -5}, {"b", 5}}, linearizability::Outcome::kCommitted);
  judge.Transferred({{"a", -100}, {"b", 100}}, linearizability::Outcome::kAborted);
  judge.Transferred({{"b", -2}, {"c", 2}}, linearizability::Outcome::kUnknown);
  judge.SawFinal("a", -5);
  judge.SawFinal("b", 5);
  judge.SawFinal("b", 3);
  EXPECT_TRUE(world.failures().empty());
  judge.SawFinal("a", 0);    // lost
  judge.SawFinal("a", -10);  // applied twice
  judge.SawFinal("b", 105);  // applied although it was aborted
  EXPECT_EQ(world.failures().size(), 3u);
}

}  // namespace
}  // namespace decree::sim

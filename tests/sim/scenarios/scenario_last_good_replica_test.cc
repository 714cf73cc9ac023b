// Each way to find damage, in each size of cluster, with the only good replica behind or not.
#include <gtest/gtest.h>

#include <vector>

#include "tests/sim/checkers/last_good_replica.h"

namespace decree::sim {
namespace {

// Voters that are down stand for a further way to fail, so they meet only two of the others. The
// random seeds draw the rest.
std::vector<LastGoodReplicaCase> LastGoodReplicaCases() {
  std::vector<LastGoodReplicaCase> cases;
  for (int number = 0; number < kDamageFinders; ++number) {
    const auto finder = static_cast<DamageFinder>(number);
    for (const MachineId nodes : {2U, 3U, 5U}) {
      for (const int missed : {0, 1, 60}) {
        cases.push_back({cases.size(), finder, nodes, missed});
        if (nodes > 2 && finder <= DamageFinder::kApply)
          cases.push_back({cases.size(), finder, nodes, missed, true});
      }
      if (finder <= DamageFinder::kApply)
        cases.push_back({cases.size(), finder, nodes, 0, false, true});
    }
  }
  return cases;
}

class LastGoodReplicaTest : public testing::TestWithParam<LastGoodReplicaCase> {};

INSTANTIATE_TEST_SUITE_P(Each, LastGoodReplicaTest, testing::ValuesIn(LastGoodReplicaCases()),
                         [](const auto& test) { return NameOf(test.param); });

TEST_P(LastGoodReplicaTest, RepairsTheOthersInTime) {
  const RepairOutcome outcome = CheckLastGoodReplica(GetParam());
  EXPECT_EQ(outcome.problem, "");
  RecordProperty("repair_ms", static_cast<int>(outcome.took / kMillis));
}

TEST(LastGoodReplicaSeedTest, ATransferMayReplaceADamagedRowThatWasNeverRead) {
  EXPECT_EQ(CheckLastGoodReplica(DrawLastGoodReplicaCase(1955572494)).problem, "");
}

}  // namespace
}  // namespace decree::sim

// Implicit sessions (kv/api/implicit_session.h) with whole nodes.
#include <gtest/gtest.h>

#include "kv/base/mark.h"
#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

class SessionScenarioTest : public ScenarioTest {
 protected:
  void CrashEachNodeWithFewSessions() {
    const ClusterOptions options{
        .shards = 2, .max_wall_skew_ms = 500, .sessions = {.sessions = 3, .unscaled_depth = 0}};
    Form(3, options);
    StartLoad({.max_think = 800 * kMillis, .transactions = {.max_pause = 200 * kMillis}});
    for (MachineId victim = 1; victim <= 3; ++victim) {
      world_.RunFor(4 * kSeconds);
      cluster_->node(victim).Crash();
      world_.RunFor(2 * kSeconds);
      cluster_->BootAll();
    }
    StopLoad();
    ExpectAllIsWell();
  }
};

TEST_F(SessionScenarioTest, LateDuplicatesOfSpilledSessionsDoNotRunAgain) {
  CrashEachNodeWithFewSessions();
  EXPECT_TRUE(MarksReached().at("spilled_session_restored"));
}

}  // namespace
}  // namespace decree::sim

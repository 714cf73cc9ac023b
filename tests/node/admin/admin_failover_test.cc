// Admin requests whose placement leader has lost its leadership.
#include <string>

#include "server/node/admin/admin_service.h"
#include "tests/node/admin/admin_fixture.h"

namespace decree::node {
namespace {

TEST_F(AdminServiceTest, WithoutLeadershipTheNextLeaderIsToBeAsked) {
  leader_.Stop();
  const AdminResponse response = Ask("GET", "cluster");
  ExpectProblem(response, 503, "unavailable");
  EXPECT_TRUE(response.ask_next_leader);
}

TEST_F(AdminServiceTest, AfterALostLeadershipOnlyWhatMayBeRepeatedIsAskedOfTheNext) {
  const std::string move = R"({"shard":0,"from":1,"to":2})";
  world_.Join(2);
  Report();
  world_.refusal = Errc::kOutcomeUnknown;
  EXPECT_TRUE(Ask("PATCH", "settings", R"({"replicas":1})").ask_next_leader);
  EXPECT_FALSE(Ask("POST", "moves", move).ask_next_leader);  // it may have begun
  world_.refusal = Errc::kNotLeader;                         // certainly not done
  const AdminResponse next = Ask("POST", "moves", move);
  EXPECT_TRUE(next.ask_next_leader && next.body.contains(R"("code":"unavailable")")) << next.body;
}

}  // namespace
}  // namespace decree::node

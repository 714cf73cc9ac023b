// Responses keep stored text as it is and add its display form.
#include <gmock/gmock.h>

#include "tests/node/admin/admin_fixture.h"

namespace decree::node {
namespace {

TEST_F(AdminServiceTest, MoveHasStoredAndDisplayText) {
  world_.Join(2);
  Report();
  ASSERT_EQ(Ask("POST", "moves", R"({"shard":1,"to":2})").status, 202u);
  const json::value move = Get("moves").at("moves").as_array().back();
  EXPECT_EQ(move.at("reason").as_string(), "asked for by an operator");
  EXPECT_EQ(move.at("reason_text").as_string(), "requested by an operator");
  EXPECT_TRUE(move.at("error_text").is_null());
}

TEST_F(AdminServiceTest, RefusalIsTranslatedButStoredUnchanged) {
  const AdminResponse refused = Ask("POST", "moves", R"({"shard":1,"to":9})");
  EXPECT_EQ(json::parse(refused.body).at("detail").as_string(), "node 9 does not exist");
  const json::value decree = Get("decrees").at("decrees").as_array().back();
  EXPECT_EQ(decree.at("outcome").as_string(), "impossible: no node 9");
  EXPECT_EQ(decree.at("outcome_text").as_string(), "impossible: node 9 does not exist");
}

TEST_F(AdminServiceTest, ErrorQuotesABoundedPartOfTheOffendingValue) {
  EXPECT_THAT(Ask("PATCH", "settings", R"({"replicas":7})").body,
              ::testing::HasSubstr("replicas must be an integer from 1 to 5, found 7"));
  const std::string body = R"({"repair":")" + std::string(10'000, 'x') + "\"}";
  EXPECT_LT(Ask("PATCH", "settings", body).body.size(), 400u);
}

TEST(AdminProblemTest, AnErrorWithoutADetailGetsOne) {
  EXPECT_THAT(AdminProblem(Errc::kOutcomeUnknown, "").body,
              ::testing::HasSubstr("placement group leader changed or timed out"));
  EXPECT_EQ(json::parse(AdminProblem(Errc::kBusy, "").body).at("detail").as_string(), "Busy");
}

}  // namespace
}  // namespace decree::node

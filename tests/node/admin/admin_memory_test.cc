#include "server/node/admin/admin_memory.h"

#include <gmock/gmock.h>

#include "tests/node/admin/admin_fixture.h"

namespace decree::node {
namespace {

using ::testing::HasSubstr;

class AdminMemoryTest : public AdminServiceTest {
 protected:
  AdminMemoryTest() {
    world_.Join(2);
    Report();
  }
  static AdminRequest Post(const std::string& target, const std::string& key,
                           const std::string& body) {
    AdminRequest request{"POST", "/v1/admin/" + target, body};
    request.once = key;
    return request;
  }
  AdminResponse AskOnce(AdminService& service, const std::string& key, const std::string& body,
                        const std::string& target = "moves") {
    std::optional<AdminResponse> answer;
    service.Handle(Post(target, key, body),
                   [&](AdminResponse response) { answer = std::move(response); });
    EXPECT_TRUE(world_.clock().RunUntil([&] { return answer.has_value(); }));
    return answer.value_or(AdminResponse{});
  }
  static constexpr const char* kMove = R"({"shard":0,"from":1,"to":2})";
};

TEST_F(AdminMemoryTest, ARequestThatIsSentAgainGetsTheFirstAnswer) {
  const AdminResponse first = AskOnce(service_, "one", kMove);
  ASSERT_EQ(first.status, 202u) << first.body;
  AdminService next(world_, leader_, mover_, upgrader_);
  for (AdminService* leader : {&service_, &next}) {
    const AdminResponse again = AskOnce(*leader, "one", kMove);
    EXPECT_EQ(again.status, 202u);
    EXPECT_EQ(again.body, first.body);
    EXPECT_EQ(again.location, first.location);
  }
  EXPECT_EQ(AskOnce(service_, "", kMove).status, 409u) << "without a key it is another one";
}

TEST_F(AdminMemoryTest, AKeyStandsForOneRequest) {
  ASSERT_EQ(AskOnce(service_, "one", kMove).status, 202u);
  const AdminResponse other = AskOnce(service_, "one", R"({"shard":1,"from":1,"to":2})");
  ExpectProblem(other, 422, "impossible");
  EXPECT_THAT(other.body, HasSubstr("used for another request"));
  EXPECT_EQ(AskOnce(service_, "one", R"({"for_s":60,"safe":false})", "nodes/2:drain").status, 202u)
      << "on another path it is another key";
}

TEST_F(AdminMemoryTest, TwoAtOnceRunOnceAndARefusalIsNotKept) {
  EXPECT_EQ(AskOnce(service_, "one", R"({"shard":9,"from":1,"to":2})").status, 422u);
  std::vector<std::string> answers;
  for (int i = 0; i < 2; ++i) {
    service_.Handle(Post("moves", "one", kMove),
                    [&](const AdminResponse& answer) { answers.push_back(answer.body); });
  }
  ASSERT_TRUE(world_.clock().RunUntil([&] { return answers.size() == 2; }));
  EXPECT_EQ(answers[0], answers[1]);
  EXPECT_THAT(answers[0], HasSubstr("\"id\""));
}

TEST_F(AdminMemoryTest, AnAnswerIsForgottenAfterAnHour) {
  rebalance::RememberAnswer answer{"name", "asked", 202, "", "{}", 0};
  world_.Apply(answer);
  const WallMs now = world_.Time();
  EXPECT_TRUE(world_.state()->Answer("name", now));
  EXPECT_FALSE(world_.state()->Answer("name", now + 3'601'000));
}

}  // namespace
}  // namespace decree::node

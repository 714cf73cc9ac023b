#include <gmock/gmock.h>

#include "tests/node/admin/admin_fixture.h"

namespace decree::node {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class AdminTokensTest : public AdminServiceTest {
 protected:
  static std::string Body(const std::string& role, char digit, const std::string& prefix = "") {
    const std::string limit = prefix.empty() ? "" : R"(","prefix":")" + prefix;
    return R"({"role":")" + role + limit + R"(","hash":"sha256:)" + std::string(64, digit) + "\"}";
  }
  // As nodes do it, all but those that are silent.
  void ReportFrom(NodeId node, int times = 20) {
    for (int i = 1; i <= times; ++i) {
      world_.clock().RunAt(world_.clock().Now() + i * 500ms,
                           [this, node] { leader_.OnReport(world_.Report(node)); });
    }
  }
  static std::string NoteOf(const AdminResponse& answer) {
    const json::value body = json::parse(answer.body);
    return body.as_object().contains("note") ? std::string(body.at("note").as_string()) : "";
  }
};

TEST_F(AdminTokensTest, ATokenIsPutListedRenewedAndDeleted) {
  ReportFrom(NodeId{1});
  const AdminResponse created = Ask("PUT", "tokens/app", Body("write", 'a', "app/"));
  EXPECT_EQ(created.status, 201u) << created.body;
  EXPECT_EQ(created.body, R"({"name":"app","role":"write","prefix":"app/"})");
  EXPECT_EQ(Ask("GET", "tokens").body, R"({"tokens":[)" + created.body + "]}");
  EXPECT_EQ(world_.state()->tokens().at("app").hash[31], 0xaa);
  EXPECT_EQ(Ask("PUT", "tokens/app", Body("write", 'a', "app/")).status, 200u) << "a repeat";
  const AdminResponse renewed = Ask("PUT", "tokens/app", Body("read", 'b'));
  EXPECT_EQ(renewed.status, 200u);
  EXPECT_THAT(NoteOf(renewed), HasSubstr("is revoked"));
  EXPECT_EQ(Ask("DELETE", "tokens/app").status, 200u);
  ExpectProblem(Ask("DELETE", "tokens/app"), 404, "not_found");
  EXPECT_EQ(Ask("GET", "tokens").body, R"({"tokens":[]})");
  EXPECT_THAT(Ask("GET", "decrees").body, Not(HasSubstr("aaaaaaaa")));
}

TEST_F(AdminTokensTest, WhatMakesNoSenseIsRefusedAndLeavesNoDecree) {
  const std::size_t before = world_.state()->decrees().size();
  const std::string digits(64, 'a');
  for (const std::string& body :
       {Body("root", 'a'), Body("admin", 'a', "app/"), Body("read", 'g'), std::string("{}"),
        R"({"role":"read","hash":")" + digits + "\"}", std::string(R"({"role":7})"),
        R"({"role":"read","hash":"sha256:)" + digits + R"(","token":"x"})"}) {
    const AdminResponse refused = Ask("PUT", "tokens/app", body);
    ExpectProblem(refused, 400, "invalid_argument");
    EXPECT_THAT(refused.body, Not(HasSubstr(digits))) << "it may be the token itself";
  }
  ExpectProblem(Ask("PUT", "tokens/-app", Body("read", 'a')), 400, "invalid_argument");
  EXPECT_EQ(world_.state()->decrees().size(), before);
}

TEST_F(AdminTokensTest, TheAnswerWaitsUntilAllNodesThatLiveKnow) {
  world_.Join(2);
  Report();
  const Instant begun = world_.clock().Now();
  ReportFrom(NodeId{1});
  world_.clock().RunAt(begun + 1900ms, [this] { leader_.OnReport(world_.Report(NodeId{2})); });
  const AdminResponse answer = Ask("PUT", "tokens/app", Body("read", 'a'));
  EXPECT_EQ(answer.status, 201u);
  EXPECT_EQ(NoteOf(answer), "");
  EXPECT_GE(world_.clock().Now() - begun, 1900ms);
}

TEST_F(AdminTokensTest, TheAnswerNamesNodesThatDoNotKnowAndThoseThatAskNobody) {
  world_.Join(2);
  world_.Join(3);
  Report();
  NodeReport open = world_.Report(NodeId{3});
  open.guarded = false;
  ReportFrom(NodeId{1});
  world_.clock().RunAt(world_.clock().Now() + 100ms, [this, open]() mutable {
    open.tokens = world_.state()->tokens_version();
    leader_.OnReport(open);
  });
  const AdminResponse answer = Ask("PUT", "tokens/app", Body("read", 'a'));
  EXPECT_EQ(answer.status, 201u) << "it is decided all the same";
  EXPECT_THAT(NoteOf(answer), HasSubstr("not yet have reached node 2;"));
  EXPECT_THAT(NoteOf(answer), HasSubstr("is disabled (no --tls-ca or --auth-file) on node 3"));
}

}  // namespace
}  // namespace decree::node

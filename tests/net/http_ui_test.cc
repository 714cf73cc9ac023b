#include "server/net/http/handlers/http_ui.h"

#include "tests/net/http_fixture.h"

namespace decree::net {
namespace {

using HttpUiTest = HttpTest;

TEST_F(HttpUiTest, ThePageAndEachOfItsFilesHaveTypeTagAndPolicy) {
  EXPECT_EQ(Ask("GET", "/ui/").body, Ask("GET", "/ui/index.html").body);
  EXPECT_EQ(Ask("GET", "/ui/").Field("Content-Type"), "text/html; charset=utf-8");
  ASSERT_GT(kUiFiles.size(), 5u);
  for (const UiFile& file : kUiFiles) {
    const Answer answer = Ask("GET", "/ui/" + std::string(file.name));
    EXPECT_EQ(answer.status, 200) << file.name;
    EXPECT_FALSE(answer.body.empty()) << file.name;
    EXPECT_EQ(answer.body, file.body) << file.name;
    EXPECT_TRUE(answer.Field("Content-Type").value_or("").find('/') != std::string::npos);
    EXPECT_EQ(answer.Field("ETag"), '"' + std::to_string(file.version) + '"');
    const std::string policy = answer.Field("Content-Security-Policy").value_or("");
    EXPECT_TRUE(policy.starts_with("default-src 'none'; script-src 'self'; ")) << policy;
    EXPECT_EQ(policy.find("unsafe"), std::string::npos);
  }
}

TEST_F(HttpUiTest, WhatTheBrowserHasIsNotSentAgain) {
  const std::string tag = Ask("GET", "/ui/").Field("ETag").value_or("");
  const Answer again = Ask("GET", "/ui/", "If-None-Match: " + tag + "\r\n");
  EXPECT_EQ(again.status, 304);
  EXPECT_TRUE(again.body.empty());
  EXPECT_EQ(again.Field("ETag"), tag);
  EXPECT_EQ(Ask("GET", "/ui/", "If-None-Match: \"1\"\r\n").status, 200);
}

TEST_F(HttpUiTest, WithoutItsSlashItIsRedirectedAndOtherNamesAre404) {
  const Answer redirect = Ask("GET", "/ui");
  EXPECT_EQ(redirect.status, 308);
  EXPECT_EQ(redirect.Field("Location"), "ui/");
  EXPECT_EQ(Ask("GET", "/").status, 308);
  EXPECT_EQ(Ask("GET", "/").Field("Location"), "ui/");
  EXPECT_NE(Ask("GET", "/").body.find("/openapi.json"), std::string::npos);
  EXPECT_EQ(Ask("GET", "/ui/gone.js").status, 404);
  EXPECT_EQ(Ask("GET", "/ui/../livez").status, 404);
  EXPECT_EQ(Ask("GET", "/uinterface").status, 404);
  EXPECT_EQ(Ask("POST", "/ui/").status, 405);
}

// A page that asks every second is told only what is new.
TEST_F(HttpUiTest, AnAdministrativeAnswerIsTaggedByItsBytes) {
  const Answer first = Ask("GET", "/v1/admin/cluster");
  const std::string tag = first.Field("ETag").value_or("");
  ASSERT_FALSE(tag.empty());
  const Answer same = Ask("GET", "/v1/admin/cluster", "If-None-Match: " + tag + "\r\n");
  EXPECT_EQ(same.status, 304);
  EXPECT_EQ(same.Field("Content-Length"), std::nullopt);
  EXPECT_EQ(Ask("GET", "/v1/admin/nodes", "If-None-Match: " + tag + "\r\n").status, 200);
  EXPECT_EQ(Ask("POST", "/v1/admin/plan", "If-None-Match: *\r\n").Field("ETag"), std::nullopt);
}

}  // namespace
}  // namespace decree::net

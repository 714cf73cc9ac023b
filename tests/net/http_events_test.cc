#include "server/net/http/handlers/http_events.h"

#include <gtest/gtest.h>

#include "tests/net/http_fixture.h"

namespace decree::net {
namespace {

class HttpEventsTest : public HttpTest {
 protected:
  HttpEventsTest() {
    door.on_admin = [this](const AdminRequest& request, const auto& done) {
      AdminResponse response;
      monitor_.Do([&] {
        asked_.push_back(request.target);
        const auto found = answers_.find(request.target);
        response.body = found == answers_.end() ? "{}" : found->second;
        if (response.body == "no") response = {503, {}, R"({"detail":"nobody leads"})", {}};
      });
      done(std::move(response));
    };
    answers_["/v1/admin/decrees?last=500"] = R"({"decrees":[{"slot":7},{"slot":9}]})";
    answers_["/v1/admin/decrees?from=10"] = R"({"decrees":[]})";
  }
  void Answer(const std::string& target, const std::string& body) {
    monitor_.Do([&] { answers_[target] = body; });
  }
  static std::size_t Count(const std::string& text, const std::string& part) {
    std::size_t count = 0;
    for (std::size_t at = text.find(part); at != std::string::npos; at = text.find(part, at + 1)) {
      ++count;
    }
    return count;
  }
  // All that came until the part did so many times.
  static std::string Until(RawSocket& socket, const std::string& part, std::size_t times = 1) {
    return socket.ReadUntil([&](const std::string& held) { return Count(held, part) >= times; });
  }

  Monitor monitor_;  // guards what follows
  std::vector<std::string> asked_;
  std::map<std::string, std::string> answers_;
};

constexpr char kRequest[] = "GET /v1/admin/events HTTP/1.1\r\nHost: t\r\n\r\n";

TEST_F(HttpEventsTest, EachAnswerIsSentWhenItHasChanged) {
  Answer("/v1/admin/nodes", R"({"nodes":1})");
  RawSocket socket(port());
  socket.Send(kRequest);
  std::string text = Until(socket, "event: round", 2);
  EXPECT_NE(text.find("text/event-stream"), std::string::npos) << text;
  for (const char* event :
       {"event: cluster\n", "event: nodes\ndata: {\"nodes\":1}\n", "event: placement\n",
        "event: moves\n", "event: shards\n", "event: metrics\ndata: \"# HELP decree_build_info",
        "event: decrees\n"}) {
    EXPECT_EQ(Count(text, event), 1u) << event << text;
  }
  Answer("/v1/admin/nodes", R"({"nodes":2})");
  Answer("/v1/admin/decrees?from=10", R"({"decrees":[{"slot":12}]})");
  text = Until(socket, R"({"slot":12})");
  text = Until(socket, "event: round", Count(text, "event: round") + 2);
  EXPECT_EQ(Count(text, "event: nodes\ndata: {\"nodes\":2}\n"), 1u) << text;
  EXPECT_EQ(Count(text, "event: cluster\n"), 1u) << text;
  EXPECT_TRUE(monitor_.Wait([&] { return asked_.back() == "/v1/admin/decrees?from=13"; }))
      << "only what is new";
}

TEST_F(HttpEventsTest, ARoundTellsWhatCouldNotBeAsked) {
  Answer("/v1/admin/cluster", "no");
  RawSocket socket(port());
  socket.Send(kRequest);
  Until(socket, R"(event: round
data: {"problem":{"detail":"nobody leads"}})");
  Answer("/v1/admin/cluster", R"({"well":1})");
  const std::string text = Until(socket, "event: round\ndata: {}");
  EXPECT_NE(text.find(R"({"well":1})"), std::string::npos) << text;
}

TEST_F(HttpEventsTest, ThereIsRoomForSoManyAndAgainWhenTheyHaveGone) {
  std::vector<std::unique_ptr<RawSocket>> viewers;
  const auto is_refused = [&] {
    viewers.push_back(std::make_unique<RawSocket>(port()));
    viewers.back()->Send(kRequest);
    return Until(*viewers.back(), "\r\n").find(" 429 ") != std::string::npos;
  };
  while (!is_refused()) ASSERT_LE(viewers.size(), kMaxViewers * runtime_.size());
  viewers.clear();
  const auto deadline = std::chrono::steady_clock::now() + 20s;
  while (is_refused()) ASSERT_LT(std::chrono::steady_clock::now(), deadline);
}

}  // namespace
}  // namespace decree::net

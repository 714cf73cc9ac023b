#include "client/src/transport/link.h"

#include <gtest/gtest.h>

#include <future>
#include <vector>

#include "kv/base/frame.h"
#include "tests/client/fake_server.h"
#include "tests/support/reserved_port.h"

namespace decree::client {
namespace {

using test::FakeServer;

// A loop and a way to make one call on it and wait for the answer.
class LinkTest : public ::testing::Test {
 protected:
  ~LinkTest() override {
    std::promise<void> closed;
    loop_->Post([this, &closed] {
      if (link_) link_->Close();
      link_.reset();
      closed.set_value();
    });
    closed.get_future().wait();
    loop_->Stop();
  }

  // A loaded machine can pause the process for longer than the default timeout.
  void Dial(const std::string& address, LinkOptions options = {.connect_timeout = 60s}) {
    link_ = std::make_shared<Link>(*loop_, shared_, address, options);
  }
  template <class Figure>
  auto Look(Figure figure) {
    std::promise<decltype(figure(*link_))> seen;
    loop_->Post([this, &seen, figure] { seen.set_value(figure(*link_)); });
    return seen.get_future().get();
  }
  Duration Backoff() {
    return Look([](const Link& link) { return link.backoff(); });
  }
  bool Open() {
    return Look([](const Link& link) { return link.open(); });
  }

  std::future<RpcResponse> Start(std::uint64_t timeout_ms = 60000, std::string body = {},
                                 Method method = Method::kGetMap) {
    auto promise = std::make_shared<std::promise<RpcResponse>>();
    loop_->Post([this, promise, timeout_ms, body, method] {
      RpcRequest request;
      request.method = method;
      request.timeout_ms = timeout_ms;
      request.body = body;
      link_->Call(request, [promise](RpcResponse response) { promise->set_value(response); });
    });
    return promise->get_future();
  }
  RpcResponse Call(std::uint64_t timeout_ms = 60000, std::string body = {}) {
    return Start(timeout_ms, std::move(body)).get();
  }

  std::shared_ptr<IoLoop> loop_ = IoLoop::Start();
  std::shared_ptr<LinkShared> shared_ = std::make_shared<LinkShared>();
  std::shared_ptr<Link> link_;
};

void Echo(const RpcRequest& request, const FakeServer::Respond& respond) {
  respond(FakeServer::Ok("echo " + request.body));
}

TEST_F(LinkTest, AnswersAreMatchedToTheirCallsInAnyOrder) {
  std::vector<FakeServer::Respond> waiting;
  FakeServer server([&waiting](const RpcRequest& request, const FakeServer::Respond& respond) {
    waiting.push_back(
        [respond, body = request.body](RpcResponse) { respond(FakeServer::Ok(body)); });
    if (waiting.size() < 3) return;
    for (auto it = waiting.rbegin(); it != waiting.rend(); ++it) (*it)({});
  });
  Dial(server.address());
  auto a = Start(60000, "a");
  auto b = Start(60000, "b");
  auto c = Start(60000, "c");
  EXPECT_EQ(a.get().body, "a");
  EXPECT_EQ(b.get().body, "b");
  EXPECT_EQ(c.get().body, "c");
  EXPECT_EQ(server.connections(), 1);
}

TEST_F(LinkTest, LargeBodiesTravelBothWays) {
  FakeServer server(Echo);
  Dial(server.address());
  const std::string body(3'000'000, 'x');
  EXPECT_EQ(Call(5000, body).body, "echo " + body);
}

TEST_F(LinkTest, ARequestThatNoFrameHoldsIsRefusedAndTheNextOneGoesThrough) {
  FakeServer server(Echo);
  Dial(server.address());
  EXPECT_EQ(Call(5000, std::string(kMaxFramePayload, 'x')).code, Errc::kTooLarge);
  EXPECT_EQ(Call(5000, "y").body, "echo y");
}

TEST_F(LinkTest, NobodyListeningIsUnavailableAndCertainlyNotSent) {
  const test::ReservedPort closed;
  const std::string address = closed.address();
  Dial(address);
  const RpcResponse response = Call();
  EXPECT_EQ(response.code, Errc::kUnavailable);
  EXPECT_NE(response.detail.find(address), std::string::npos) << response.detail;
}

TEST_F(LinkTest, ACallThatWasSentAndNotAnsweredIsOutcomeUnknown) {
  FakeServer server([](const RpcRequest& request, const FakeServer::Respond& respond) {
    if (!request.body.empty()) Echo(request, respond);
  });
  Dial(server.address());
  ASSERT_EQ(Call(5000, "connects").code, Errc::kOk);  // so that the next one is sent at once
  EXPECT_EQ(Call(50).code, Errc::kOutcomeUnknown);
}

TEST_F(LinkTest, ABrokenConnectionIsOutcomeUnknownAndDialledAgain) {
  FakeServer* self = nullptr;
  int calls = 0;
  FakeServer server([&](const RpcRequest& request, const FakeServer::Respond& respond) {
    if (++calls == 1) return self->CutConnections();
    Echo(request, respond);
  });
  self = &server;
  Dial(server.address());
  EXPECT_EQ(Call().code, Errc::kOutcomeUnknown);
  RpcResponse response;
  do {  // within the pause after a failure calls are refused at once
    response = Call();
  } while (response.code == Errc::kUnavailable);
  EXPECT_EQ(response.code, Errc::kOk);
  EXPECT_EQ(server.connections(), 2);
}

TEST_F(LinkTest, AConnectionThatEndsWhileNothingIsAskedIsNoFailure) {
  FakeServer server(Echo);
  Dial(server.address());
  ASSERT_EQ(Call().code, Errc::kOk);
  server.CutConnections();
  while (Open()) {
  }
  const RpcResponse response = Call(5000, "next");
  EXPECT_EQ(response.body, "echo next") << response.detail;
  EXPECT_EQ(server.connections(), 2);
}

TEST_F(LinkTest, ANodeOfAnotherClusterIsRefused) {
  FakeServer server(Echo, ClusterId{5});
  shared_->cluster = ClusterId{6};
  Dial(server.address());
  const RpcResponse response = Call();
  EXPECT_EQ(response.code, Errc::kWrongCluster);
  EXPECT_NE(response.detail.find("cluster 0000000000000005"), std::string::npos) << response.detail;
}

TEST_F(LinkTest, TheFirstHelloFixesTheCluster) {
  FakeServer server(Echo, ClusterId{5});
  Dial(server.address());
  EXPECT_EQ(Call().code, Errc::kOk);
  EXPECT_EQ(shared_->cluster, ClusterId{5});
}

TEST_F(LinkTest, ANodeOfTheNextReleaseIsSpokenWithInThisOnesProtocol) {
  FakeServer server(Echo, ClusterId{77}, {.newest = kNewestProtocol + 1});
  Dial(server.address());
  EXPECT_EQ(Call(5000, "x").body, "echo x");
  EXPECT_EQ(Look([](const Link& link) { return link.protocol(); }), kNewestProtocol);
}

TEST_F(LinkTest, ANodeThatNoLongerSpeaksThisProtocolIsNamed) {
  constexpr std::uint64_t kNext = kNewestProtocol + 1;
  FakeServer server(Echo, ClusterId{77}, {.newest = kNext, .oldest = kNext});
  Dial(server.address());
  const RpcResponse response = Call();
  EXPECT_EQ(response.code, Errc::kUnavailable);
  EXPECT_NE(response.detail.find("upgrade this build"), std::string::npos)
      << response.detail;
}

TEST_F(LinkTest, AServerOfAnotherProtocolIsRefusedBeforeAnythingIsSent) {
  boost::asio::io_context io;
  boost::asio::ip::tcp::acceptor acceptor(io, {boost::asio::ip::make_address("127.0.0.1"), 0});
  Dial("127.0.0.1:" + std::to_string(acceptor.local_endpoint().port()));
  auto answer = Start();
  auto socket = acceptor.accept();
  boost::asio::write(socket, boost::asio::buffer(std::string("HTTP/1.1 400 Bad Request\r\n\r\n")));
  const RpcResponse response = answer.get();
  EXPECT_EQ(response.code, Errc::kUnavailable);
  EXPECT_NE(response.detail.find("does not speak"), std::string::npos) << response.detail;
}

TEST_F(LinkTest, OneThatHangsUpAfterItsHelloIsDialledEverLessOften) {
  FakeServer* self = nullptr;
  FakeServer server([&](const RpcRequest&, const FakeServer::Respond&) { self->CutConnections(); });
  self = &server;
  const LinkOptions options{.connect_timeout = 60s, .backoff_first = 1ms};
  Dial(server.address(), options);
  while (server.connections() < 6) EXPECT_NE(Call().code, Errc::kOk);
  EXPECT_GE(Backoff(), 16 * options.backoff_first);
}

TEST_F(LinkTest, NobodyWaitsForALinkThatFailedBefore) {
  boost::asio::io_context io;  // takes connections and says nothing
  boost::asio::ip::tcp::acceptor acceptor(io, {boost::asio::ip::make_address("127.0.0.1"), 0});
  LinkOptions options;
  options.connect_timeout = 50ms;
  Dial("127.0.0.1:" + std::to_string(acceptor.local_endpoint().port()), options);
  RpcResponse response = Call();
  EXPECT_EQ(response.detail.find("reconnecting"), std::string::npos) << response.detail;
  do {
    response = Call();
    EXPECT_EQ(response.code, Errc::kUnavailable);
    EXPECT_NE(response.detail.find("timed out"), std::string::npos) << response.detail;
  } while (response.detail.find("reconnecting") == std::string::npos);
}

TEST_F(LinkTest, CloseAnswersWhatIsPending) {
  FakeServer server([](const RpcRequest&, const FakeServer::Respond&) {});
  Dial(server.address());
  auto pending = Start();
  loop_->Post([this] { link_->Close(); });
  EXPECT_NE(pending.get().code, Errc::kOk);
  EXPECT_EQ(Call().code, Errc::kUnavailable);
}

}  // namespace
}  // namespace decree::client

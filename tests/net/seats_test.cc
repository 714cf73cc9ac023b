// A crowd of connections at a port: who gives way to others, and who never does.
#include "server/net/seats.h"

#include <gtest/gtest.h>

#include "tests/net/http_fixture.h"
#include "tests/net/native_net.h"

namespace decree::net {
namespace {

constexpr std::size_t kMost = 8;      // connections of a port,
constexpr std::size_t kOrdinary = 6;  // of them before it is crowded
using Sockets = std::vector<std::unique_ptr<RawSocket>>;

class HttpSeatsTest : public HttpTest {
 protected:
  HttpSeatsTest() {
    connections = kMost;
    moment = Duration{0};
  }
  ~HttpSeatsTest() override { runtime_.Stop(); }  // the workers use what is held
  static bool Serves(RawSocket& socket) {
    socket.Send("GET /livez HTTP/1.1\r\nHost: t\r\n\r\n");
    const auto answers = ReadAnswers(socket, 1);
    return answers.size() == 1 && answers[0].status == 200;
  }
  // Connections that were served once.
  Sockets Come(std::size_t count) {
    Sockets sockets;
    for (std::size_t i = 0; i < count; ++i) {
      sockets.push_back(std::make_unique<RawSocket>(port()));
      EXPECT_TRUE(Serves(*sockets.back())) << i;
    }
    return sockets;
  }

  Monitor monitor_;
  std::vector<std::pair<std::size_t, OperationCallback>> held_;  // of each its worker
};

TEST_F(HttpSeatsTest, WhoComesTakesTheSeatOfWhoHasBeenIdleForLongest) {
  const Sockets crowd = Come(kOrdinary);
  ASSERT_TRUE(Serves(*crowd[0]));
  const Sockets visitors = Come(3);
  for (const std::size_t idle : {1, 2, 3}) {
    crowd[idle]->ReadToEnd();
    EXPECT_TRUE(crowd[idle]->ended()) << idle;
  }
  for (const std::size_t stays : {0, 4, 5}) EXPECT_TRUE(Serves(*crowd[stays])) << stays;
  EXPECT_NE(Ask("GET", "/metrics").body.find("decree_http_idle_closed_total 4\n"),
            std::string::npos);
  EXPECT_EQ(log.Count("is near its connection limit"), 1u);
}

TEST_F(HttpSeatsTest, WhoAsksOrIsAnsweredKeepsItsSeat) {
  door.on_operate = [&](std::size_t worker, Operation, OperationCallback done) {
    monitor_.Do([&] { held_.emplace_back(worker, std::move(done)); });
  };
  Sockets busy;
  for (std::size_t i = 0; i < kOrdinary; ++i) {
    busy.push_back(std::make_unique<RawSocket>(port()));
    if (i < 2) busy[i]->Send("PUT /v1/kv/a HTTP/1.1\r\nHost: t\r\nContent-Length: 1\r\n\r\nx");
    if (i == 2) busy[i]->Send("GET /v1/watch HTTP/1.1\r\nHost: t\r\n\r\n");
    if (i <= 2) continue;
    // The answer shows that the node has read the unfinished request sent with the first one.
    busy[i]->Send("GET /livez HTTP/1.1\r\nHost: t\r\n\r\nGET /livez HTTP/1.1\r\nHo");
    ASSERT_EQ(ReadAnswers(*busy[i], 1).size(), 1u);
  }
  ASSERT_TRUE(monitor_.Wait([&] { return held_.size() >= 3; }));
  const Sockets visitors = Come(5);  // each takes the seat of the one before
  for (std::size_t i = 3; i < kOrdinary; ++i) {
    busy[i]->Send("st: t\r\n\r\n");
    EXPECT_EQ(ReadAnswers(*busy[i], 1).size(), 1u) << i;
  }
  monitor_.Do([&] {
    for (auto& [worker, done] : held_) {
      runtime_.executor(worker).Post([done = std::move(done)] { done({}); });
    }
  });
  for (std::size_t i = 0; i < 3; ++i) {
    busy[i]->ReadUntil([](const std::string& bytes) { return bytes.starts_with("HTTP/1.1 20"); });
    EXPECT_FALSE(busy[i]->ended()) << i;
  }
}

TEST_F(HttpSeatsTest, WhoWasRefusedAndStaysGivesWay) {
  Sockets refused;
  for (std::size_t i = 0; i < kMost; ++i) {
    refused.push_back(std::make_unique<RawSocket>(port()));
    refused[i]->Send("what is this\r\n\r\n");
    refused[i]->ReadToEnd();
  }
  Come(1);
}

TEST_F(HttpSeatsTest, WhoWasIdleForAMomentOnlyKeepsItsSeat) {
  moment = 24h;
  const Sockets all = Come(kMost);
  RawSocket more(port());
  more.ReadToEnd();
  EXPECT_TRUE(log.WaitFor("is rejecting new ones"));
  for (const auto& socket : all) EXPECT_TRUE(Serves(*socket));
}

// ---- the native port ----

std::string Request(const std::string& body, Method method = Method::kRead) {
  std::string payload;
  Writer(payload).Varint(1);
  RpcRequest request = Ask(body);
  request.method = method;
  AppendEncoded(payload, request);
  std::string frame;
  AppendFrame(frame, static_cast<std::uint16_t>(FrameType::kRequest), payload);
  return frame;
}

bool Brings(RawSocket& socket, const std::string& text) {
  const auto there = [&](const std::string& held) { return held.find(text) != std::string::npos; };
  return there(socket.ReadUntil(there));
}

class NativeSeatsTest : public testing::Test {
 protected:
  // A client that has said Hello, and whatever comes after it.
  RawSocket& Come(const std::string& more) {
    clients_.push_back(std::make_unique<RawSocket>(node_.port()));
    clients_.back()->Send(Greeting(0, 0) + more);
    return *clients_.back();
  }

  Net node_{7, 2, 0, kMost, {}, nullptr, Duration{0}};
  Sockets clients_;
};

TEST_F(NativeSeatsTest, SilentClientsGiveWayToOthersAndNodesDoNot) {
  for (std::size_t i = 0; i < kOrdinary; ++i) EXPECT_TRUE(Brings(Come(Request("a")), "echo:a"));
  Net peer(7, 1);
  peer.Knows(2, node_);
  EXPECT_EQ(peer.Call(2, Ask("a node")).body, "echo:a node");
  for (std::size_t i = 0; i < 2 * kMost; ++i) {
    EXPECT_TRUE(Brings(Come(Request("visitor")), "echo:visitor")) << i;
  }
  EXPECT_EQ(peer.Call(2, Ask("again")).body, "echo:again");
  peer.door.monitor.Do([&] { EXPECT_TRUE(peer.door.lost.empty()); });
  clients_[0]->ReadToEnd();
  EXPECT_TRUE(clients_[0]->ended());
}

TEST_F(NativeSeatsTest, WhoAsksOrWatchesKeepsItsSeatAndNodesGetIn) {
  std::vector<RpcReply> held;
  node_.door.on_request = [&](NodeId from, const RpcRequest& request, RpcReply reply) {
    if (from || request.body == "ping") return reply({.body = "pong"});
    node_.door.monitor.Do([&] { held.push_back(std::move(reply)); });
  };
  for (std::size_t i = 0; i < kOrdinary; ++i) {
    const std::string request = Request("busy", i % 2 == 0 ? Method::kRead : Method::kWatch);
    if (i < 4) {
      Come(request);
    } else {  // The answer shows that the node has read the unfinished request sent with the ping.
      ASSERT_TRUE(Brings(Come(Request("ping") + request.substr(0, 30)), "pong"));
    }
  }
  ASSERT_TRUE(node_.door.monitor.Wait([&] { return held.size() == 4; }));
  Come(Request("visitor"));
  EXPECT_TRUE(node_.log.WaitFor("reserved for nodes"));
  Net peer(7, 1);
  peer.Knows(2, node_);
  EXPECT_EQ(peer.Call(2, Ask("a node")).code, Errc::kOk);
  for (std::size_t i = 4; i < kOrdinary; ++i) {
    clients_[i]->Send(Request("busy", i % 2 == 0 ? Method::kRead : Method::kWatch).substr(30));
  }
  ASSERT_TRUE(node_.door.monitor.Wait([&] { return held.size() == kOrdinary; }));
  RpcResponse response;
  response.body = "late";
  for (const RpcReply& reply : held) reply(response);
  for (std::size_t i = 0; i < kOrdinary; ++i) EXPECT_TRUE(Brings(*clients_[i], "late")) << i;
}

}  // namespace
}  // namespace decree::net

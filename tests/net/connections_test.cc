// How many connections a port takes, and for how long one may stay silent. Who gives way to others
// is in seats_test.cc.
#include <gtest/gtest.h>

#include <optional>

#include "tests/net/native_net.h"
#include "tests/net/raw_socket.h"

namespace decree::net {
namespace {

constexpr Duration kAllDay = 24h;  // nobody is idle for so long

TEST(ConnectionsPerPortTest, ThreeQuartersOfTheFirstDescriptorsAreLeftToTheEngine) {
  for (const std::uint64_t descriptors : {1024u, 4096u, 8192u}) {
    EXPECT_LE(2 * ConnectionsPerPort(descriptors), descriptors / 4) << descriptors;
    EXPECT_GE(2 * ConnectionsPerPort(descriptors), descriptors / 6) << descriptors;
  }
  EXPECT_EQ(ConnectionsPerPort(1 << 20), 65'536u);
  EXPECT_GT(ConnectionsPerPort(20'000), 5000u);
  EXPECT_LE(2 * ConnectionsPerPort(20'000) + DescriptorsForRows(20'000), 20'000u);
  EXPECT_GT(ConnectionsPerPort(0), 0u);
}

TEST(ConnectionsTest, AConnectionWithoutAHelloIsClosed) {
  Net b(7, 2, 0, 0, {.hello_timeout = 10ms});
  RawSocket silent(b.port());
  silent.ReadToEnd();
  EXPECT_TRUE(silent.ended());
  EXPECT_TRUE(b.log.WaitFor("timed out waiting for the Hello"));
}

TEST(ConnectionsTest, OneThatSaidHelloMayStaySilent) {
  Net b(7, 2, 0, 0, {.hello_timeout = 10ms});
  std::optional<RawSocket> greeted;
  const auto echoes = [&greeted](const std::string& before, const std::string& body) {
    std::string bytes = before;
    std::string payload;
    Writer(payload).Varint(1);
    AppendEncoded(payload, Ask(body));
    AppendFrame(bytes, static_cast<std::uint16_t>(FrameType::kRequest), payload);
    greeted->Send(bytes);
    const auto echoed = [&body](const std::string& held) {
      return held.find("echo:" + body) != std::string::npos;
    };
    return echoed(greeted->ReadUntil(echoed));
  };
  do {  // On a loaded machine the Hello can take longer than its timeout.
    greeted.emplace(b.port());
  } while (!echoes(Greeting(0, 0), "in time"));
  // Workers take connections in turn, so one of these has its timer behind that of `greeted`.
  RawSocket silent(b.port()), other(b.port());
  silent.ReadToEnd();
  other.ReadToEnd();
  EXPECT_TRUE(echoes("", "still here"));
}

TEST(ConnectionsTest, AFullPortClosesMoreAndServesThoseItHas) {
  Net b(7, 2, 0, 8, {}, nullptr, kAllDay);
  std::vector<std::unique_ptr<RawSocket>> held;
  for (int i = 0; i < 8; ++i) {
    held.push_back(std::make_unique<RawSocket>(b.port()));
    held.back()->ReadUntil([](const std::string& bytes) { return !bytes.empty(); });  // its Hello
  }
  RawSocket more(b.port());
  EXPECT_EQ(more.ReadToEnd(), "");
  EXPECT_TRUE(b.log.WaitFor("is rejecting new ones"));
  held.clear();
  Net a(7, 1);
  a.Knows(2, b);
  RpcResponse response;
  do {
    response = a.Call(2, Ask("room again", 500));
  } while (response.code == Errc::kUnavailable);
  EXPECT_EQ(response.code, Errc::kOk) << response.detail;
}

TEST(ConnectionsTest, ADrainedPortAnswersWhatIsUnderWayAndRefusesNewRequestsOfClients) {
  std::vector<RpcReply> held;  // outlives the workers, who add to it
  Net a(7, 1), b(7, 2);
  a.Knows(2, b);
  b.door.on_request = [&](NodeId, const RpcRequest& request, RpcReply reply) {
    if (request.method == Method::kReport) return reply({});
    b.door.monitor.Do([&] { held.push_back(std::move(reply)); });
  };
  Monitor monitor;
  std::vector<Errc> codes;
  a.peers().Call(
      a.runtime().executor(0), NodeId{2}, node::Channel::kControl, Ask("under way"),
      [&](const RpcResponse& response) { monitor.Do([&] { codes.push_back(response.code); }); });
  ASSERT_TRUE(b.door.monitor.Wait([&] { return held.size() == 1; }));
  bool drained = false;
  b.Drain([&] { monitor.Do([&] { drained = true; }); });
  while (a.Call(2, Ask("late", 50)).code != Errc::kUnavailable) {
    std::vector<RpcReply> early;  // it came before the workers heard of it
    b.door.monitor.Do([&] {
      early.assign(held.begin() + 1, held.end());
      held.resize(1);
    });
    for (const RpcReply& reply : early) reply({});
  }
  RpcRequest report = Ask("between nodes");
  report.method = Method::kReport;
  EXPECT_EQ(a.Call(2, report).code, Errc::kOk);
  monitor.Do([&] { EXPECT_FALSE(drained); });
  held[0]({});
  EXPECT_TRUE(monitor.Wait([&] { return drained && codes.size() == 1; }));
  EXPECT_EQ(codes[0], Errc::kOk);
}

TEST(ConnectionsTest, TheLastQuarterIsForNodesOfTheCluster) {
  Net b(7, 2, 0, 8, {}, nullptr, kAllDay);
  std::vector<std::unique_ptr<RawSocket>> clients;
  for (int i = 0; i < 6; ++i) {
    clients.push_back(std::make_unique<RawSocket>(b.port()));
    clients.back()->Send(Greeting(0, 0));
    clients.back()->ReadUntil([](const std::string& bytes) { return !bytes.empty(); });
  }
  RawSocket client(b.port());
  client.Send(Greeting(0, 0));
  client.ReadToEnd();
  EXPECT_TRUE(b.log.WaitFor("reserved for nodes"));
  Net a(7, 1);
  a.Knows(2, b);
  EXPECT_EQ(a.Call(2, Ask("a peer")).body, "echo:a peer");
}

}  // namespace
}  // namespace decree::net

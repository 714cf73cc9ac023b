#include "server/net/request_memory.h"

#include <chrono>
#include <thread>

#include "server/net/rpc/peer.h"
#include "tests/net/http_fixture.h"
#include "tests/net/native_net.h"

namespace decree::net {
namespace {

constexpr auto kBodyKind = RequestMemory::Kind::kBody;

TEST(RequestMemoryTest, GrantsInArrivalOrder) {
  const auto memory = std::make_shared<RequestMemory>(100);
  std::string granted;
  const auto reserve = [&](std::uint64_t bytes, char name) {
    return memory->Reserve(kBodyKind, bytes, [&granted, name] { granted += name; });
  };
  auto first = reserve(80, 'a');
  auto huge = reserve(500, 'b');
  auto cancelled = reserve(1, 'c');
  auto small = reserve(60, 'd');
  auto last = reserve(60, 'e');
  EXPECT_TRUE(first->granted());
  EXPECT_FALSE(cancelled->granted()) << "it would fit, but must not overtake";
  cancelled.reset();
  first.reset();
  EXPECT_EQ(granted, "b");
  huge.reset();
  EXPECT_EQ(granted, "bd");
  small->ShrinkTo(40);
  EXPECT_EQ(granted, "bde");
  EXPECT_FALSE(memory->HasWaiting());
}

TEST(RequestMemoryTest, KindsTakeTurns) {
  const auto memory = std::make_shared<RequestMemory>(1);
  std::vector<std::size_t> order;
  std::vector<std::unique_ptr<RequestMemory::Reservation>> all;
  for (const auto kind : {kBodyKind, kBodyKind, kBodyKind, kBodyKind, RequestMemory::Kind::kRead,
                          RequestMemory::Kind::kScan}) {
    all.push_back(memory->Reserve(kind, 1, [&order, i = all.size()] { order.push_back(i); }));
  }
  all.front().reset();
  for (std::size_t i = 1; i < all.size(); ++i) all.at(order.back()).reset();
  EXPECT_EQ(order, (std::vector<std::size_t>{1, 4, 5, 2, 3}));
}

TEST(RequestMemoryTest, ReadsReserveOnlyWhileLargeValuesAreRead) {
  ReadSizeEstimate estimate;
  EXPECT_GT(estimate.MemoryForRead(), 0U);
  for (int i = 0; i < 40; ++i) estimate.OnResponse(256);
  EXPECT_EQ(estimate.MemoryForRead(), 0U);
  estimate.OnResponse(500'000);
  estimate.OnResponse(256);
  EXPECT_GT(estimate.MemoryForRead(), 500'000U);
}

void AwaitWaitingRequest(const RequestMemory& memory) {
  const auto deadline = std::chrono::steady_clock::now() + 20s;
  while (!memory.HasWaiting() && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::yield();
  }
  EXPECT_TRUE(memory.HasWaiting());
}

TEST(RequestMemoryTest, ANativeRequestWaitsAndLaterOnesFollowInOrder) {
  const auto memory = std::make_shared<RequestMemory>(1);
  auto all = memory->Reserve(kBodyKind, 1, [] {});
  Net net(7, 1, 0, 0, {.memory = memory});
  RawSocket client(net.port());
  std::string frames = Greeting(0, 0);
  AppendCallFrame(frames, FrameType::kRequest, 1, Ask(std::string(10'000, 'x')));
  AppendCallFrame(frames, FrameType::kRequest, 2, Ask("last"));
  client.Send(frames);
  AwaitWaitingRequest(*memory);
  net.door.monitor.Do([&] { EXPECT_TRUE(net.door.requests.empty()); });
  all.reset();
  const auto answered = [](const std::string& held) { return held.ends_with("echo:last"); };
  EXPECT_GT(client.ReadUntil(answered).size(), 10'000U);
}

class HttpRequestMemoryTest : public HttpTest {
 protected:
  HttpRequestMemoryTest() {
    tuning.memory = std::make_shared<RequestMemory>(1);  // one large request at a time
    tuning.sweep_every = 10ms;
  }
  static std::string LargePut() {
    return "PUT /v1/kv/large HTTP/1.1\r\nHost: t\r\nContent-Length: 40000\r\n\r\n" +
           std::string(40'000, 'v');
  }
  static int StatusAt(RawSocket& socket) {
    const std::vector<Answer> answers = ReadAnswers(socket, 1);
    return answers.empty() ? 0 : answers.front().status;
  }
};

TEST_F(HttpRequestMemoryTest, LargeRequestsWaitAndSmallOnesDoNot) {
  for (const std::string& request :
       {LargePut(), std::string("GET /v1/kv/large HTTP/1.1\r\nHost: t\r\n\r\n"),
        std::string("DELETE /v1/kv?prefix=x HTTP/1.1\r\nHost: t\r\n\r\n"),
        std::string("POST /v1/batch HTTP/1.1\r\nHost: t\r\nContent-Length: 32\r\n\r\n"
                    R"({"ops":[{"op":"get","key":"a"}]})"),
        std::string("GET /v1/kv?limit=0 HTTP/1.1\r\nHost: t\r\n\r\n")}) {
    auto all = tuning.memory->Reserve(kBodyKind, 1, [] {});
    const std::uint64_t operations = door.operations;
    RawSocket large(port());
    large.Send(request);
    AwaitWaitingRequest(*tuning.memory);
    EXPECT_LT(Ask("PUT", "/v1/kv/small", "", "v").status, 300);
    EXPECT_EQ(door.operations, operations + 1);
    all.reset();
    const int status = StatusAt(large);
    EXPECT_TRUE(status != 0 && status != 429) << status;
  }
}

TEST_F(HttpRequestMemoryTest, PipelinedRequestsReleaseTheirMemory) {
  const std::string get = "GET /v1/kv/large HTTP/1.1\r\nHost: t\r\n\r\n";
  const std::vector<Answer> answers = Exchange(LargePut() + get + get + LargePut() + get, 5);
  ASSERT_EQ(answers.size(), 5U);
  EXPECT_EQ(answers.back().body, std::string(40'000, 'v'));
}

TEST_F(HttpRequestMemoryTest, ARequestThatWaitsTooLongIsRefused) {
  tuning.memory_timeout = 1ms;
  const auto all = tuning.memory->Reserve(kBodyKind, 1, [] {});
  EXPECT_EQ(Ask("PUT", "/v1/kv/large", "", std::string(40'000, 'v')).status, 429);
  EXPECT_EQ(door.operations, 0U);
  EXPECT_FALSE(tuning.memory->HasWaiting());
}

TEST_F(HttpRequestMemoryTest, AStalledUploadGivesWayToAWaitingRequest) {
  tuning.slow_client_timeout = 1ms;
  auto all = tuning.memory->Reserve(kBodyKind, 1, [] {});
  RawSocket stalled(port());
  stalled.Send(LargePut().substr(0, 30'000));
  AwaitWaitingRequest(*tuning.memory);
  const auto next = tuning.memory->Reserve(kBodyKind, 1, [] {});
  all.reset();
  EXPECT_EQ(StatusAt(stalled), 408);
  EXPECT_TRUE(next->granted());
}

}  // namespace
}  // namespace decree::net

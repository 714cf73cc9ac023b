// HTTP/1.1 on the wire: order, limits, manners, bad company.
#include <chrono>
#include <future>

#include "tests/net/http_fixture.h"

namespace decree::net {
namespace {

using HttpWireTest = HttpTest;

std::string Put(const std::string& key, const std::string& body, const std::string& fields = {}) {
  return "PUT /v1/kv/" + key + " HTTP/1.1\r\nHost: t\r\n" + fields +
         "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
}
std::string Get(const std::string& key) {
  return "GET /v1/kv/" + key + " HTTP/1.1\r\nHost: t\r\n\r\n";
}

TEST_F(HttpWireTest, PipelinedRequestsAreAnsweredInOrderEachSeeingThoseBefore) {
  std::string bytes;
  for (int i = 0; i < 200; ++i) bytes += Put("k", std::to_string(i)) + Get("k");
  const auto answers = Exchange(bytes, 400);
  ASSERT_EQ(answers.size(), 400u);
  for (std::size_t i = 0; i < 200; ++i) {
    EXPECT_EQ(answers[2 * i].status, i == 0 ? 201 : 200);
    EXPECT_EQ(answers[2 * i + 1].body, std::to_string(i));
  }
}

TEST_F(HttpWireTest, PipelinedReadsRunSideBySideAndAreAnsweredInOrder) {
  std::vector<std::pair<std::string, OperationCallback>> waiting;
  door.on_operate = [&](std::size_t worker, Operation operation, OperationCallback done) {
    waiting.emplace_back(operation.key, std::move(done));
    if (waiting.size() < 5) return;
    // The test may be over as soon as the last answer is out: nothing of it is used after.
    runtime_.executor(worker).Post([asked = std::move(waiting)] {
      for (auto last = asked.rbegin(); last != asked.rend(); ++last) {  // answered first
        OperationResult result;
        result.read = {last->first, 1, 0};
        last->second(std::move(result));
      }
    });
  };
  const auto answers = Exchange(Get("a") + Get("b") + Get("c") + Get("d") + Get("e"), 5);
  ASSERT_EQ(answers.size(), 5u);
  for (std::size_t i = 0; i < 5; ++i) EXPECT_EQ(answers[i].body, std::string(1, char('a' + i)));
}

TEST_F(HttpWireTest, APipelineThatIsAnsweredAtOnceLetsOtherTasksRun) {
  constexpr std::size_t kGets = 4000;
  const auto served_before = std::make_shared<std::promise<std::uint64_t>>();
  door.on_operate = [&, served_before](std::size_t worker, const Operation&, auto done) {
    if (door.operations == 1) {
      runtime_.executor(worker).Post([&, served_before] {
        served_before->set_value(door.operations);
      });
    }
    done({});
  };
  std::string bytes;
  for (std::size_t i = 0; i < kGets; ++i) bytes += Get("k");
  ASSERT_EQ(Exchange(bytes, kGets).size(), kGets);
  EXPECT_LE(served_before->get_future().get(), 64U * 32U);  // handlers of a turn, and gets of each
}

TEST_F(HttpWireTest, APageOfAnotherSiteChangesNothing) {
  const auto ask = [this](const std::string& bytes) {
    const auto answers = Exchange(bytes, 1);
    return answers.empty() ? 0 : answers[0].status;
  };
  EXPECT_EQ(ask(Put("k", "v", "Origin: http://evil.example\r\n")), 403);
  EXPECT_EQ(ask(Put("k", "v", "Origin: null\r\n")), 403);
  EXPECT_EQ(ask(Put("k", "v", "Origin: http://tt\r\n")), 403);
  EXPECT_EQ(ask(Get("k")), 404);
  EXPECT_EQ(ask(Put("k", "v", "Origin: http://T\r\n")), 201) << "a page from here may";
  EXPECT_EQ(ask("GET /v1/kv/k HTTP/1.1\r\nHost: t\r\nOrigin: http://evil.example\r\n\r\n"), 200)
      << "what it reads the browser keeps from it";
}

TEST_F(HttpWireTest, APageOfANameThatWasMadeToPointHereChangesNothing) {
  const auto ask = [this](const std::string& host) {
    const auto answers = Exchange("PUT /v1/kv/k HTTP/1.1\r\nHost: " + host + "\r\nOrigin: http://" +
                                      host + "\r\nContent-Length: 1\r\n\r\nv",
                                  1);
    return answers.empty() ? 0 : answers[0].status;
  };
  EXPECT_EQ(ask("evil.example:4780"), 403);
  EXPECT_EQ(ask("127.0.0.1.evil.example"), 403);
  EXPECT_EQ(ask("127.0.0.1:4780"), 201);
  for (const char* own : {"[::1]:4780", "10.0.0.1", "localhost:4780", "node1:4780"}) {
    EXPECT_EQ(ask(own), 200) << own;
  }
  const auto tool =
      Exchange("PUT /v1/kv/k HTTP/1.1\r\nHost: kv.example.org\r\nContent-Length: 1\r\n\r\nv", 1);
  ASSERT_EQ(tool.size(), 1u);
  EXPECT_EQ(tool[0].status, 200) << "no browser asks for this";
}

TEST_F(HttpWireTest, ARequestMayComeByteByByte) {
  RawSocket socket(port());
  for (const char c : Put("a", "hello") + Get("a")) socket.Send({&c, 1});
  const auto answers = ReadAnswers(socket, 2);
  ASSERT_EQ(answers.size(), 2u);
  EXPECT_EQ(answers[1].body, "hello");
}

TEST_F(HttpWireTest, AClientThatFinishedSendingStillGetsItsAnswers) {
  RawSocket socket(port());
  socket.Send(Put("a", "x") + Get("a"));
  socket.FinishSending();
  const auto answers = ReadAnswers(socket, 2);
  ASSERT_EQ(answers.size(), 2u);
  socket.ReadToEnd();
  EXPECT_TRUE(socket.ended());
}

TEST_F(HttpWireTest, ConnectionCloseIsHonoured) {
  RawSocket socket(port());
  socket.Send("GET /livez HTTP/1.1\r\nHost: t\r\nConnection: close\r\n\r\n");
  std::string held = socket.ReadToEnd();
  EXPECT_TRUE(socket.ended());
  EXPECT_EQ(TakeAnswer(held)->Field("Connection"), "close");
}

TEST_F(HttpWireTest, Http10ClosesUnlessAskedToStay) {
  RawSocket socket(port());
  socket.Send("GET /livez HTTP/1.0\r\nConnection: keep-alive\r\n\r\nGET /livez HTTP/1.0\r\n\r\n");
  std::string held = socket.ReadToEnd();
  EXPECT_TRUE(socket.ended());
  EXPECT_EQ(TakeAnswer(held)->Field("Connection"), "keep-alive");
  EXPECT_EQ(TakeAnswer(held)->Field("Connection"), "close");
}

TEST_F(HttpWireTest, AChunkedBodyIsPutTogether) {
  const auto answers = Exchange(
      "PUT /v1/kv/a HTTP/1.1\r\nHost: t\r\nTransfer-Encoding: chunked\r\n\r\n"
      "5\r\nhello\r\n6;x=y\r\n world\r\n0\r\nTrailer: z\r\n\r\n" +
          Get("a"),
      2);
  ASSERT_EQ(answers.size(), 2u);
  EXPECT_EQ(answers[1].body, "hello world");
}

TEST_F(HttpWireTest, APartOfAValueIsNotWrittenAsTheWhole) {
  RawSocket socket(port());
  socket.Send(
      "PUT /v1/kv/a HTTP/1.1\r\nHost: t\r\nContent-Range: bytes 0-0/9\r\n"
      "Content-Length: 1\r\n\r\nx");
  EXPECT_EQ(ReadAnswers(socket, 1).at(0).status, 400);
  EXPECT_EQ(Exchange(Get("a"), 1).at(0).status, 404);
}

TEST_F(HttpWireTest, PutWithoutALengthIs411) {
  const auto answers =
      Exchange("PUT /v1/kv/a HTTP/1.1\r\nHost: t\r\n\r\nGET /livez HTTP/1.1\r\nHost: t\r\n\r\n", 2);
  ASSERT_EQ(answers.size(), 2u);
  EXPECT_EQ(answers[0].status, 411);
  EXPECT_EQ(answers[1].status, 200);
}

TEST_F(HttpWireTest, ABodyOverTheLimitIsDrainedAndItsConnectionStaysUsable) {
  RawSocket socket(port());
  const std::string body(3 << 20, 'x');
  ASSERT_TRUE(socket.Send(Put("a", body) + Get("a")));
  const auto answers = ReadAnswers(socket, 2);
  ASSERT_EQ(answers.size(), 2u);
  EXPECT_EQ(answers[0].status, 413);
  EXPECT_EQ(answers[1].status, 404);
}

TEST_F(HttpWireTest, AValueOfExactlyTheLimitIsTaken) {
  const std::string body(1 << 20, 'x');
  const auto answers = Exchange(Put("a", body) + Put("b", body + "x") + Get("a"), 3);
  ASSERT_EQ(answers.size(), 3u);
  EXPECT_EQ(answers[0].status, 201);
  EXPECT_EQ(answers[1].status, 413);
  EXPECT_EQ(answers[2].body, body);
}

TEST_F(HttpWireTest, AChunkedBodyOverTheLimitIs413) {
  std::string bytes = "PUT /v1/kv/a HTTP/1.1\r\nHost: t\r\nTransfer-Encoding: chunked\r\n\r\n";
  for (int i = 0; i < 20; ++i) bytes += "10000\r\n" + std::string(0x10000, 'x') + "\r\n";
  const auto answers = Exchange(bytes + "0\r\n\r\n" + Get("a"), 2);
  ASSERT_EQ(answers.size(), 2u);
  EXPECT_EQ(answers[0].status, 413);
  EXPECT_EQ(answers[1].status, 404);
}

TEST_F(HttpWireTest, AnEndlessBodyIsAnsweredAtOnceAndTheAnswerArrives) {
  tuning.limits.drained_bytes = 2 << 20;
  RawSocket socket(port());
  socket.Send("PUT /v1/kv/a HTTP/1.1\r\nHost: t\r\nContent-Length: 99999999999\r\n\r\n");
  ASSERT_TRUE(socket.Send(std::string(8 << 20, 'x')));  // goes on sending, as many clients do
  const auto answers = ReadAnswers(socket, 1);
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_EQ(answers[0].status, 413);
  EXPECT_EQ(answers[0].Field("Connection"), "close");
}

TEST_F(HttpWireTest, ExpectContinueIsAnsweredBeforeTheBody) {
  RawSocket socket(port());
  socket.Send(
      "PUT /v1/kv/a HTTP/1.1\r\nHost: t\r\nContent-Length: 5\r\nExpect: 100-continue\r\n\r\n");
  const std::string first = socket.ReadUntil(
      [](const std::string& held) { return held.find("\r\n\r\n") != std::string::npos; });
  EXPECT_EQ(first, "HTTP/1.1 100 Continue\r\n\r\n");
  socket.Send("hello");
  std::string held = socket.ReadUntil(
      [](const std::string& bytes) { return bytes.find("ETag") != std::string::npos; });
  EXPECT_NE(held.find("201 Created"), std::string::npos);
}

TEST_F(HttpWireTest, ExpectContinueOfTooMuchIsRefusedWithoutTheBody) {
  const auto answers = Exchange(
      "PUT /v1/kv/a HTTP/1.1\r\nHost: t\r\nContent-Length: 2000000\r\n"
      "Expect: 100-continue\r\n\r\n",
      1);
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_EQ(answers[0].status, 413);
}

TEST_F(HttpWireTest, AHeaderOverTheLimitIs431) {
  const auto answers =
      Exchange("GET /livez HTTP/1.1\r\nHost: t\r\nX: " + std::string(40'000, 'x') + "\r\n\r\n", 1);
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_EQ(answers[0].status, 431);
}

TEST_F(HttpWireTest, AHeaderOfManySmallFieldsIs431TooHoweverItComes) {
  std::string fields;
  for (int i = 0; i < 4'000; ++i) fields += "X: y\r\n";
  RawSocket socket(port());
  for (std::size_t at = 0; at < fields.size(); at += 1'000) {
    if (at == 0) socket.Send("GET /livez HTTP/1.1\r\nHost: t\r\n");
    socket.Send(fields.substr(at, 1'000));
  }
  socket.Send("\r\n");
  const auto answers = ReadAnswers(socket, 1);
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_EQ(answers[0].status, 431);
}

TEST_F(HttpWireTest, ATrailerAsksForNothing) {
  const auto answers = Exchange(
      "PUT /v1/kv/a HTTP/1.1\r\nHost: t\r\nTransfer-Encoding: chunked\r\n\r\n"
      "1\r\nx\r\n0\r\nIf-Match: \"7\"\r\nIdempotency-Key: k\r\nExpect: more\r\n\r\n",
      1);
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_EQ(answers[0].status, 201);
  EXPECT_EQ(store.last.idempotency_key, "");
}

TEST_F(HttpWireTest, ATargetOverTheLimitIs414) {
  for (const std::size_t size : {9'000u, 60'000u}) {
    const auto answers =
        Exchange("GET /" + std::string(size, 'x') + " HTTP/1.1\r\nHost: t\r\n\r\n", 1);
    ASSERT_EQ(answers.size(), 1u) << size;
    EXPECT_EQ(answers[0].status, 414) << size;
  }
}

TEST_F(HttpWireTest, AChunkLineOrATrailerWithoutAnEndIs400AndTheConnectionCloses) {
  for (const char* begin : {"5;ext=", "5\r\nhello\r\n0\r\nTrailer: "}) {
    RawSocket socket(port());
    socket.Send(std::string("PUT /v1/kv/a HTTP/1.1\r\nHost: t\r\n"
                            "Transfer-Encoding: chunked\r\n\r\n") +
                begin + std::string(140'000, 'a'));
    std::string held = socket.ReadToEnd();
    const auto answer = TakeAnswer(held);
    ASSERT_TRUE(answer) << begin;
    EXPECT_EQ(answer->status, 400) << begin;
    EXPECT_TRUE(socket.ended()) << begin;
  }
  EXPECT_EQ(Ask("GET", "/v1/kv/a").status, 404);
}

TEST_F(HttpWireTest, GarbageIs400AndTheConnectionCloses) {
  for (const std::string& garbage :
       {std::string("\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", 11),
        std::string("hello\r\n\r\n"), std::string("GET\r\n\r\n"),
        std::string("GET / HTTP/9.9\r\n\r\n"), std::string("GET /livez HTTP/1.1\r\n\r\n"),
        std::string("GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n"),
        std::string("GET / HTTP/1.1\r\nHost t\r\n\r\n"),
        std::string("PUT /v1/kv/a HTTP/1.1\r\nHost: t\r\nContent-Length: x\r\n\r\n"),
        std::string("PUT /v1/kv/a HTTP/1.1\r\nHost: t\r\nContent-Length: 1\r\n"
                    "Content-Length: 2\r\n\r\nab"),
        std::string("PUT /v1/kv/a HTTP/1.1\r\nHost: t\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n"),
        std::string("DCR1\x01\x00\x00\x00\x00\x00\x00\x00........", 20)}) {
    RawSocket socket(port());
    socket.Send(garbage);
    std::string held = socket.ReadToEnd();
    const auto answer = TakeAnswer(held);
    ASSERT_TRUE(answer) << garbage;
    EXPECT_EQ(answer->status, 400) << garbage;
    EXPECT_TRUE(socket.ended()) << garbage;
  }
  EXPECT_EQ(Ask("GET", "/livez").status, 200);
}

TEST_F(HttpWireTest, RequestsBeforeGarbageAreAnsweredFirst) {
  const auto answers = Exchange(Put("a", "x") + Get("a") + "garbage\r\n\r\n", 3);
  ASSERT_EQ(answers.size(), 3u);
  EXPECT_EQ(answers[1].body, "x");
  EXPECT_EQ(answers[2].status, 400);
}

TEST_F(HttpWireTest, ASlowHeaderAndASlowBodyAre408) {
  tuning.header_timeout = 30ms;
  tuning.body_timeout = 30ms;
  tuning.sweep_every = 10ms;
  std::string half_body = Put("a", "xx");
  half_body.pop_back();
  for (const std::string& beginning : {std::string("GET /livez HT"), half_body}) {
    RawSocket socket(port());
    socket.Send(beginning);
    std::string held = socket.ReadToEnd();
    const auto answer = TakeAnswer(held);
    ASSERT_TRUE(answer);
    EXPECT_EQ(answer->status, 408);
  }
}

TEST(HttpTuningTest, TheUsualTimesAreThoseOfTheInterface) {
  const HttpTuning usual;
  EXPECT_EQ(usual.header_timeout, 5s);
  EXPECT_EQ(usual.body_timeout, 30s);
  EXPECT_EQ(usual.idle_timeout, 60s);
}

TEST_F(HttpWireTest, AnIdleConnectionIsClosed) {
  tuning.idle_timeout = 30ms;
  tuning.sweep_every = 10ms;
  RawSocket socket(port());
  EXPECT_EQ(socket.ReadToEnd(), "");
  EXPECT_TRUE(socket.ended());
}

TEST_F(HttpWireTest, AClientThatLeavesDoesNotDisturbTheOthers) {
  std::vector<OperationCallback> held;
  Monitor monitor;
  door.on_operate = [&](std::size_t, Operation, OperationCallback done) {
    monitor.Do([&] { held.push_back(std::move(done)); });
  };
  {
    RawSocket socket(port());
    socket.Send(Get("a"));
    ASSERT_TRUE(monitor.Wait([&] { return held.size() == 1; }));
  }
  EXPECT_EQ(Ask("GET", "/livez").status, 200);
  std::promise<void> cleared;
  runtime_.executor(0).Post([&] {
    held.clear();
    cleared.set_value();
  });
  cleared.get_future().wait();
}

TEST_F(HttpWireTest, StopAnswersWhatWasAskedThenCloses) {
  std::vector<std::pair<std::size_t, OperationCallback>> held;
  Monitor monitor;
  door.on_operate = [&](std::size_t worker, Operation, OperationCallback done) {
    monitor.Do([&] { held.emplace_back(worker, std::move(done)); });
  };
  auto busy = std::make_unique<RawSocket>(port());
  RawSocket idle(port());
  idle.Send("GET /livez HTTP/1.1\r\nHost: t\r\n\r\n");
  EXPECT_EQ(ReadAnswers(idle, 1).size(), 1u);
  busy->Send(Put("a", "x"));
  ASSERT_TRUE(monitor.Wait([&] { return held.size() == 1; }));
  bool stopped = false;
  listener_->Stop(20s, [&] { monitor.Do([&] { stopped = true; }); });
  idle.ReadToEnd();
  EXPECT_TRUE(idle.ended());
  monitor.Do([&] { EXPECT_FALSE(stopped); });
  runtime_.executor(held[0].first).Post([&] { held[0].second({}); });
  std::string bytes = busy->ReadToEnd();
  const auto answer = TakeAnswer(bytes);
  ASSERT_TRUE(answer);
  EXPECT_EQ(answer->Field("Connection"), "close");
  EXPECT_TRUE(busy->ended());
  busy.reset();
  EXPECT_TRUE(monitor.Wait([&] { return stopped; }));
}

TEST_F(HttpWireTest, WhoeverAsksOnIsToldWithAnAnswerThatThePortCloses) {
  tuning.last_requests = 20s;
  RawSocket socket(port());
  socket.Send(Get("a"));
  EXPECT_EQ(ReadAnswers(socket, 1).size(), 1u);
  listener_->Stop(20s, [] {});
  for (std::size_t worker = 0; worker < runtime_.size(); ++worker) {  // each has been told
    std::promise<void> passed;
    runtime_.executor(worker).Post([&] { passed.set_value(); });
    passed.get_future().wait();
  }
  socket.Send(Put("a", "x"));
  std::string bytes = socket.ReadToEnd();
  const auto answer = TakeAnswer(bytes);
  ASSERT_TRUE(answer) << "closed without a word";
  EXPECT_EQ(answer->status, 201);
  EXPECT_EQ(answer->Field("Connection"), "close");
}

class HttpStopTest : public HttpWireTest {
 protected:
  // Whoever comes late, while an answer about a key is under way, is served there.
  void StopWhileAnswering(std::uint16_t late_port) {
    RawSocket socket(port());
    socket.Send(Get("a"));
    EXPECT_EQ(ReadAnswers(socket, 1).size(), 1u);
    std::promise<void> stopped;
    listener_->Stop(20s, [&] { stopped.set_value(); });
    RawSocket late(late_port);
    late.Send("GET /livez HTTP/1.1\r\nHost: t\r\n\r\n");
    EXPECT_NE(late.ReadToEnd().find("200 OK"), std::string::npos);
    socket.Send(Get("a"));  // the last one
    socket.ReadToEnd();
    stopped.get_future().wait();
    EXPECT_FALSE(RawSocket(port()).connected());
    EXPECT_FALSE(RawSocket(late_port).connected());
  }
};

// So a load balancer hears from /readyz that this node goes.
TEST_F(HttpStopTest, ThePortStaysOpenWhileAnswersAreUnderWay) {
  tuning.last_requests = 20s;
  StopWhileAnswering(port());
}

TEST_F(HttpStopTest, AdministrationStaysOpenWhileAnswersAboutKeysAreUnderWay) {
  tuning.last_requests = 20s;
  OpenApart();
  StopWhileAnswering(admin_port_);
}

}  // namespace
}  // namespace decree::net

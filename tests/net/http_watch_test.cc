#include "server/net/http/handlers/http_watch.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <future>

#include "tests/net/http_fixture.h"
#include "tests/store/temp_dir.h"

namespace decree::net {
namespace {

// A hub that keeps the call for a page waiting until something is written.
class WatchedShards {
 public:
  struct Poll {
    std::size_t worker;
    OperationCallback done;
  };

  WatchedShards(Runtime& runtime, FakeDoor& door) : runtime_(runtime) {
    door.on_operate = [this](std::size_t worker, const Operation& operation,
                             OperationCallback done) {
      monitor.Do([&] {
        const bool begins = std::ranges::count(asked, operation.watch) == 0;
        asked.push_back(operation.watch);
        const Poll poll{worker, std::move(done)};
        if (begins) return Answer(poll, {});
        poll_ = poll;
      });
    };
  }
  // Waits until a page is asked for, and answers that.
  void Write(const WatchItem& item) {
    ASSERT_TRUE(monitor.Wait([&] { return poll_.has_value(); }));
    monitor.Do([&] {
      Answer(*std::exchange(poll_, std::nullopt), {{std::make_shared<WatchItem>(item), 5000}});
    });
  }
  WatchSpec Last() {
    WatchSpec last;
    monitor.Do([&] { last = *asked.back(); });
    return last;
  }

  Monitor monitor;  // guards what follows
  std::vector<std::shared_ptr<const WatchSpec>> asked;
  Error refusal;

 private:
  void Answer(const Poll& poll, std::vector<WatchEntry> entries) {
    OperationResult result = FailedOperation(refusal);
    result.watch = {std::move(entries), 5000};
    runtime_.executor(poll.worker).Post([done = poll.done, result]() mutable {
      done(std::move(result));
    });
  }

  Runtime& runtime_;
  std::optional<Poll> poll_;
};

class HttpWatchTest : public HttpTest {
 protected:
  static std::string Request(const std::string& target = "/v1/watch", const std::string& more = "",
                             const std::string& version = "1.1") {
    return "GET " + target + " HTTP/" + version + "\r\nHost: t\r\n" + more + "\r\n";
  }
  static bool Comes(RawSocket& socket, const std::string& text) {
    const auto there = [&](const std::string& held) {
      return held.find(text) != std::string::npos;
    };
    return there(socket.ReadUntil(there));
  }
  WatchedShards shards_{runtime_, door};
};

TEST_F(HttpWatchTest, SendsEventsAsTheyAreWritten) {
  RawSocket socket(port());
  socket.Send(Request("/v1/watch?prefix=a"));
  ASSERT_TRUE(Comes(socket, "\r\n\r\n"));
  const std::string head = socket.ReadUntil([](const std::string&) { return true; });
  EXPECT_EQ(head.substr(0, 15), "HTTP/1.1 200 OK");
  EXPECT_NE(head.find("Content-Type: text/event-stream; charset=utf-8\r\n"), std::string::npos);
  EXPECT_NE(head.find("X-Accel-Buffering: no\r\n"), std::string::npos);
  EXPECT_NE(head.find("Transfer-Encoding: chunked\r\n"), std::string::npos);
  EXPECT_TRUE(Comes(socket, ": watching\nid: 5000\n\n")) << "an id before there is an event";
  shards_.Write({WatchItemKind::kPut, "a\n", "v", 7});
  EXPECT_TRUE(Comes(socket,
                    "event: put\ndata: {\"key\":\"a\\n\",\"value\":\"v\",\"version\":\"7\"}"
                    "\nid: 5000\n\n\r\n"));
  shards_.Write({WatchItemKind::kDelete, "a\xFF", "", 8});
  EXPECT_TRUE(Comes(socket,
                    "event: delete\ndata: {\"key_b64\":\"Yf8=\",\"value\":null,"
                    "\"version\":\"8\"}\n"));
  EXPECT_EQ(shards_.Last().scope.text, "a");
}

TEST_F(HttpWatchTest, GoesOnAfterTheLastEventId) {
  RawSocket socket(port());
  socket.Send(Request("/v1/watch", "last-event-id: 4711\r\n"));
  shards_.Write({WatchItemKind::kReset});
  EXPECT_TRUE(Comes(socket, "event: reset\ndata: {}\nid: 5000\n\n"));
  EXPECT_EQ(shards_.Last().cursor, 4711u);
}

TEST_F(HttpWatchTest, ProgressMakesThePositionAnEvent) {
  RawSocket socket(port());
  socket.Send(Request("/v1/watch?progress=true"));
  EXPECT_TRUE(Comes(socket, "\nevent: progress\ndata: {\"cursor\":\"5000\"}\nid: 5000\n\n"));
  shards_.monitor.Do([&] { shards_.refusal = Errc::kUnavailable; });
  EXPECT_TRUE(Ask("GET", "/v1/watch?progress=true&cursor=4").body.ends_with("\"4\"}\nid: 4\n\n"));
}

TEST_F(HttpWatchTest, ALargeEventArrivesWholeInSeveralPieces) {
  RawSocket socket(port());
  socket.Send(Request("/v1/watch", "", "1.0"));
  const std::string value(100'000, 'v');
  shards_.Write({WatchItemKind::kPut, "a", value, 7});
  EXPECT_TRUE(Comes(socket, ":\"" + value + "\",\"version\":\"7\"}\nid: 5000\n\n"));
}

TEST_F(HttpWatchTest, TheHeaderOverridesTheCursorParameter) {
  for (const auto& [fields, cursor] : {std::pair("", 4000U), {"Last-Event-ID: 4711\r\n", 4711U}}) {
    RawSocket socket(port());
    const std::string prefix = std::to_string(cursor);
    socket.Send(Request("/v1/watch?cursor=4000&prefix=" + prefix, fields));
    ASSERT_TRUE(Comes(socket, ": watching"));
    EXPECT_EQ(shards_.Last().cursor, cursor);
  }
}

TEST_F(HttpWatchTest, AnEventSourceIsAskedToReconnectInsteadOf503) {
  shards_.refusal = Error(Errc::kUnavailable, "no\nquorum");
  const std::string accept = "Accept: text/event-stream\r\n";
  const Answer resumed = Ask("GET", "/v1/watch?cursor=4", accept + "Last-Event-ID: 7\r\n");
  EXPECT_EQ(resumed.status, 200);
  EXPECT_EQ(resumed.Field("Content-Type"), "text/event-stream; charset=utf-8");
  EXPECT_TRUE(resumed.body.starts_with(": {")) << "the problem is a comment";
  EXPECT_TRUE(resumed.body.ends_with("}\nretry: 1000\nid: 7\n\n")) << resumed.body;
  EXPECT_TRUE(Ask("GET", "/v1/watch?cursor=4").body.ends_with("\nid: 4\n\n"));
  EXPECT_TRUE(Ask("GET", "/v1/watch", accept).body.ends_with("\nid: 1\n\n")) << "leads to a reset";
  EXPECT_EQ(Ask("GET", "/v1/watch").status, 503);
  EXPECT_EQ(Ask("GET", "/v1/watch?cursor=x", accept).status, 400);
}

TEST_F(HttpWatchTest, RefusesWhatMakesNoSense) {
  EXPECT_EQ(Ask("GET", "/v1/watch", "Last-Event-ID: x\r\n").status, 400);
  EXPECT_EQ(Ask("GET", "/v1/watch?start=a").status, 400);
  for (const char* query : {"key=", "key=a&prefix=a", "initial=maybe"}) {
    EXPECT_EQ(Ask("GET", std::string("/v1/watch?") + query).status, 400) << query;
  }
  EXPECT_EQ(Ask("GET", "/v1/watch?prefix=" + std::string(1025, 'p')).status, 400);
  EXPECT_EQ(Ask("POST", "/v1/watch").Field("Allow"), "GET, HEAD");
  EXPECT_EQ(Ask("HEAD", "/v1/watch").status, 200);
  shards_.refusal = Errc::kUnavailable;
  const Answer answer = Ask("GET", "/v1/watch?timeout=1s");
  EXPECT_EQ(answer.status, 503) << "a shard cannot say where it begins";
  EXPECT_TRUE(answer.Field("Retry-After"));
}

TEST_F(HttpWatchTest, EndsWithItsClient) {
  {
    RawSocket socket(port());
    socket.Send(Request());
    ASSERT_TRUE(Comes(socket, "id: 5000"));
    ASSERT_TRUE(shards_.monitor.Wait([&] { return shards_.asked.size() == 2u; }));
  }
  EXPECT_TRUE(door.monitor.Wait([&] { return door.cancelled.size() == 1; }));
}

TEST_F(HttpWatchTest, EndsWhenTokensAreReadAgain) {
  const store::TempDir folder;
  const std::string tokens = folder.path() + "/tokens";
  std::ofstream(tokens) << ToLine({"app", {Role::kRead}, HashToken("secret")}) << "\n";
  guard = Guard::Open({}, tokens).value();
  RawSocket socket(port());
  socket.Send(Request("/v1/watch", "Authorization: Bearer secret\r\n"));
  ASSERT_TRUE(Comes(socket, "id: 5000"));
  std::ofstream(tokens) << "# nobody\n";
  EXPECT_TRUE(guard->Reload());
  shards_.Write({WatchItemKind::kPut, "a", "v", 7});
  const std::string all = socket.ReadToEnd();
  EXPECT_TRUE(socket.ended());
  EXPECT_EQ(all.find("event: put"), std::string::npos) << all;
  EXPECT_TRUE(all.ends_with("0\r\n\r\n")) << all;
}

TEST_F(HttpWatchTest, GoesOnWhileItsOwnTokenCounts) {
  const store::TempDir folder;
  const std::string tokens = folder.path() + "/tokens";
  std::ofstream(tokens) << "# nobody\n";
  guard = Guard::Open({}, tokens).value();
  const TokenEntry app{"app", {Role::kRead, "a"}, HashToken("secret")};
  guard->SetClusterTokens({app});
  RawSocket socket(port());
  socket.Send(Request("/v1/watch", "Authorization: Bearer secret\r\n"));
  ASSERT_TRUE(Comes(socket, "id: 5000"));
  guard->SetClusterTokens({app, {"other", {Role::kAdmin}, HashToken("other")}});
  shards_.Write({WatchItemKind::kPut, "a", "v", 7});
  ASSERT_TRUE(Comes(socket, "event: put"));
  guard->SetClusterTokens({{"app", {Role::kRead, "b"}, app.hash}});
  shards_.Write({WatchItemKind::kPut, "a", "v", 8});
  const std::string all = socket.ReadToEnd();
  EXPECT_NE(all.find(R"("version":"7")"), std::string::npos) << all;
  EXPECT_EQ(all.find(R"("version":"8")"), std::string::npos) << all;
}

TEST_F(HttpWatchTest, EndsInGoodOrderWhenTheNodeStops) {
  RawSocket socket(port());
  socket.Send(Request());
  RawSocket old(port());
  old.Send(Request("/v1/watch", "", "1.0"));
  ASSERT_TRUE(Comes(socket, "id: 5000"));
  ASSERT_TRUE(Comes(old, "id: 5000"));
  std::promise<void> stopped;
  listener_->Stop(20s, [&] { stopped.set_value(); });
  stopped.get_future().wait();
  EXPECT_TRUE(socket.ReadToEnd().ends_with("\r\n0\r\n\r\n"));
  EXPECT_TRUE(socket.ended());
  EXPECT_TRUE(old.ReadToEnd().ends_with("\r\n\r\n: watching\nid: 5000\n\n")) << "no chunks in 1.0";
}

// ---- without a connection ----

class Unread : public HttpWatchTest {
 protected:
  // On the loop of a worker, as a connection would.
  template <class Step>
  void On(Step step) {
    std::promise<void> done;
    runtime_.executor(0).Post([&] {
      step();
      done.set_value();
    });
    done.get_future().wait();
  }
  std::size_t Asked() {
    std::size_t count = 0;
    shards_.monitor.Do([&] { count = shards_.asked.size(); });
    return count;
  }
};

// What one leaves stays where it is: at the shards.
TEST_F(Unread, AsksForNoMoreThanIsTaken) {
  std::promise<std::shared_ptr<HttpStream>> begun;
  On([&] {
    std::make_shared<HttpWatch>(door, 0, WatchQuery{}, [&](const HttpResponse& response) {
      begun.set_value(response.stream);
    })->Run();
  });
  std::shared_ptr<HttpStream> stream = begun.get_future().get();
  std::atomic<int> ready{0};
  On([&] { stream->Begin([&] { ++ready; }); });
  On([&] { EXPECT_TRUE(stream->Take()->starts_with(": watching")); });
  ASSERT_EQ(Asked(), 2u);
  shards_.Write({WatchItemKind::kPut, "a", "1", 7});
  On([] {});
  EXPECT_EQ(ready, 1);
  EXPECT_EQ(Asked(), 2u) << "nobody took it yet";
  On([&] { EXPECT_TRUE(stream->Take()->starts_with("event: put\n")); });
  EXPECT_EQ(Asked(), 3u);
  On([&] {
    stream->End();
    EXPECT_FALSE(stream->Take());
    stream.reset();
  });
}

}  // namespace
}  // namespace decree::net

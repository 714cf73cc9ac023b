// Long requests whose client leaves.
#include "tests/net/http_fixture.h"

namespace decree::net {
namespace {

class HttpAbandonTest : public HttpTest {
 protected:
  HttpAbandonTest() {
    door.on_operate = [this](std::size_t worker, const Operation&, OperationCallback done) {
      door.monitor.Do([&] { unanswered_.emplace_back(worker, std::move(done)); });
    };
  }
  // A callback holds its connection, which belongs to its worker.
  ~HttpAbandonTest() override { AnswerAll(); }

  void Send(RawSocket& socket, const std::string& request, const std::string& fields = {},
            const std::string& body = {}) {
    const std::size_t before = door.operations;
    socket.Send(request + " HTTP/1.1\r\nHost: t\r\n" + fields + "\r\n" + body);
    ASSERT_TRUE(door.monitor.Wait([&] { return unanswered_.size() > before; }));
  }
  void AnswerAll() {
    door.monitor.Do([&] {
      for (auto& [worker, done] : std::exchange(unanswered_, {})) {
        runtime_.executor(worker).Post(
            [done = std::move(done)] { done({.scan = {{}, true}, .count = 7}); });
      }
    });
  }

 private:
  std::vector<std::pair<std::size_t, OperationCallback>> unanswered_;
};

TEST_F(HttpAbandonTest, WorkForAClosedConnectionIsCancelled) {
  for (const char* request : {"GET /v1/kv?count=true", "GET /v1/kv", "DELETE /v1/kv?prefix=a"}) {
    for (const char* fields : {"", "Connection: close\r\n"}) {
      {
        RawSocket socket(port());
        Send(socket, request, fields);
      }
      EXPECT_TRUE(door.monitor.Wait([&] { return door.cancelled.size() == door.operations; }))
          << request << " " << fields;
    }
  }
}

TEST_F(HttpAbandonTest, SoAreRequestsWithALongTimeout) {
  const std::string batch = R"({"ops":[{"op":"get","key":"k"}]})";
  {
    RawSocket get(port());
    Send(get, "GET /v1/kv/k?timeout=1h");
    RawSocket put(port());
    Send(put, "PUT /v1/kv/k?timeout=1h", "Content-Length: 0\r\n");
    RawSocket post(port());
    Send(post, "POST /v1/batch?timeout=1h",
         "Content-Type: application/json\r\nContent-Length: " + std::to_string(batch.size()) +
             "\r\n",
         batch);
  }
  EXPECT_TRUE(door.monitor.Wait([&] { return door.cancelled.size() == 3; }));
}

TEST_F(HttpAbandonTest, AClientThatOnlyFinishedSendingGetsItsWholeResponse) {
  RawSocket socket(port());
  Send(socket, "GET /v1/kv?count=true");
  socket.FinishSending();
  socket.ReadUntil([](const std::string& held) { return !held.empty(); });
  AnswerAll();
  std::string bytes = socket.ReadToEnd();
  EXPECT_TRUE(bytes.starts_with("HTTP/1.1 200 OK\r\n")) << bytes;
  EXPECT_EQ(TakeAnswer(bytes).value().body, "{\"count\":7}");
  door.monitor.Do([&] { EXPECT_TRUE(door.cancelled.empty()); });
}

}  // namespace
}  // namespace decree::net

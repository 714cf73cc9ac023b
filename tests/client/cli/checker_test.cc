#include "client/cli/commands/checker.h"

#include <gtest/gtest.h>

#include "tests/client/fake_server.h"

namespace decree::cli {
namespace {

// Node 1 reads during two requests, beside `other`. The third answer says that all are equal.
ShardCheck CheckSlowReplicaBeside(const std::string& other) {
  int requests = 0;
  const test::FakeServer server([&](const RpcRequest& request, const auto& respond) {
    if (request.method != Method::kAdmin) return respond({.code = Errc::kUnavailable});
    AdminResponse response;
    response.body = ++requests > 2 ? R"({"equal":true})"
                                   : R"({"replicas":[{"node":1,"reading":true},)" + other + "]}";
    respond(test::FakeServer::Ok(Encode(response)));
  });
  ClientOptions options;
  options.endpoints = {server.address()};
  Result<Client> db = Client::Connect(options);
  return CheckShard(*db, "0", std::chrono::seconds(30)).value();
}

TEST(CheckerTest, WaitsWhileEveryAwaitedReplicaMakesProgress) {
  EXPECT_TRUE(CheckSlowReplicaBeside(R"({"node":2,"digest":"aa"})").equal);
  EXPECT_TRUE(CheckSlowReplicaBeside(R"({"node":2,"problem":"node 2 is dead"})").equal);
  EXPECT_EQ(CheckSlowReplicaBeside(R"({"node":2,"reading":false})").missing,
            std::vector<std::string>{"node 2 did not answer in time"});
}

}  // namespace
}  // namespace decree::cli

// Cluster-wide compactions, through their routes.
#include <boost/json/serialize.hpp>

#include "server/node/common/node_rpc.h"
#include "tests/node/admin/admin_fixture.h"

namespace decree::node {
namespace {

class ClusterCompactionTest : public AdminServiceTest {
 protected:
  ClusterCompactionTest() {
    world_.on_compact = [this](NodeId node) {
      const auto special = responses_.find(node);
      return special != responses_.end() ? special->second : Progress({finished_, 100, 30, {}});
    };
  }
  static RpcResponse Progress(const CompactProgress& progress) {
    return {.body = Encode(progress)};
  }
  json::value After(Duration time) {
    for (; time > 0s; time -= 500ms) {
      world_.clock().RunFor(500ms);
      Report();
    }
    return Get("compact");
  }

  bool finished_ = true;
  std::map<NodeId, RpcResponse> responses_;
};

TEST_F(ClusterCompactionTest, ReportsProgressAndSumsTheSizes) {
  MakeThreeCopies();
  ExpectProblem(Ask("GET", "compact"), 404, "not_found");
  responses_[NodeId{2}] = Progress({});
  const AdminResponse started = Ask("POST", "compact");
  EXPECT_EQ(started.status, 202U);
  const json::value running = After(20s);
  EXPECT_EQ(started.location, "/v1/admin/compact/" + json::serialize(running.at("id")));
  EXPECT_EQ(running.at("state"), "running");
  EXPECT_LT(running.at("replicas_done").as_int64(), running.at("replicas_total").as_int64());
  responses_.clear();
  const json::value finished = After(1s);
  const std::int64_t replicas = finished.at("replicas_total").as_int64();
  EXPECT_EQ(finished.at("state"), "finished");
  EXPECT_EQ(finished.at("replicas_done"), replicas);
  EXPECT_EQ(finished.at("bytes_before"), 100 * replicas);
  EXPECT_EQ(finished.at("bytes_after"), 30 * replicas);
  EXPECT_TRUE(finished.at("problems").as_array().empty());
}

TEST_F(ClusterCompactionTest, ASecondRequestJoinsAndAddsItsShards) {
  finished_ = false;
  const std::string first = Ask("POST", "compact?shard=1").location;
  EXPECT_EQ(Ask("POST", "compact", R"({"shard":1})").location, first);
  EXPECT_EQ(Get("compact").at("replicas_total"), 1);
  EXPECT_EQ(Ask("POST", "compact").location, first);
  finished_ = true;
  EXPECT_EQ(After(1s).at("replicas_done"), 2);
  EXPECT_NE(Ask("POST", "compact").location, first);
  EXPECT_EQ(Get(first.substr(first.find("compact"))).at("state"), "finished");
}

TEST_F(ClusterCompactionTest, NamesEachReplicaThatWasNotCompacted) {
  MakeThreeCopies();
  responses_[NodeId{1}] = Progress({true, 1, 1, "the disk is full"});
  responses_[NodeId{2}] = {.code = Errc::kStaleMap, .detail = "it is moving"};
  world_.down.insert(NodeId{3});
  EXPECT_EQ(Ask("POST", "compact?shard=0").status, 202U);
  const json::value finished = After(15s);
  EXPECT_EQ(finished.at("state"), "finished");
  EXPECT_EQ(finished.at("replicas_failed"), 1);
  EXPECT_EQ(finished.at("replicas_skipped"), 2);
  EXPECT_EQ(finished.at("problems"), json::parse(R"([
      {"node":1,"state":"failed","shards":[0],"detail":"the disk is full"},
      {"node":2,"state":"skipped","shards":[0],
       "detail":"node 2 has not opened the replica: it is moving"},
      {"node":3,"state":"skipped","shards":[0],"detail":"node 3 is not responding"}])"));
}

TEST_F(ClusterCompactionTest, FollowsAReplicaThatMoves) {
  mover_.Start();
  world_.Join(2);
  responses_[NodeId{1}] = Progress({});
  EXPECT_EQ(Ask("POST", "compact?shard=0").status, 202U);
  const MoveId id = world_.Start(ShardId{0}, ReplicaId{1}, NodeId{2});
  ASSERT_TRUE(world_.clock().RunUntil([&] { return world_.Ended(id); }));
  const json::value finished = After(2s);
  EXPECT_EQ(finished.at("state"), "finished");
  EXPECT_EQ(finished.at("replicas_total"), 1);
  EXPECT_EQ(finished.at("replicas_done"), 1);
}

TEST_F(ClusterCompactionTest, EndsWithTheLeadership) {
  finished_ = false;
  EXPECT_EQ(Ask("POST", "compact").status, 202U);
  leader_.Stop();
  world_.clock().RunFor(1s);
  leader_.Start();
  ExpectProblem(Ask("GET", "compact"), 404, "not_found");
  finished_ = true;
  EXPECT_EQ(Ask("POST", "compact").status, 202U);
  EXPECT_EQ(After(1s).at("replicas_done"), 2);
}

TEST_F(ClusterCompactionTest, RefusesBadShardsAndStartsNothing) {
  ExpectProblem(Ask("POST", "compact?shard=2"), 404, "not_found");
  for (const char* body : {R"({"shard":-1})", R"({"shard":1.5})", R"({"shard":""})",
                           R"({"shard":[0]})", R"({"shards":0})", "0"}) {
    ExpectProblem(Ask("POST", "compact", body), 400, "invalid_argument");
  }
  ExpectProblem(Ask("POST", "compact?shard=0", R"({"shard":1})"), 400, "invalid_argument");
  ExpectProblem(Ask("GET", "compact/x"), 400, "invalid_argument");
  ExpectProblem(Ask("GET", "compact"), 404, "not_found");
}

}  // namespace
}  // namespace decree::node

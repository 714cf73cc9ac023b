// The administration service over a model of a cluster (placement_world.h).
#pragma once

#include <gtest/gtest.h>

#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <optional>
#include <string>
#include <vector>

#include "server/node/admin/admin_service.h"
#include "server/node/upgrade/format_upgrader.h"
#include "server/node/placement/move_driver.h"
#include "server/node/placement/placement_leader.h"
#include "tests/node/placement/placement_world.h"

namespace decree::node {

namespace json = boost::json;

class AdminServiceTest : public ::testing::Test {
 protected:
  AdminServiceTest() {
    leader_.Start();
    Report();
  }
  void Report() {
    for (const auto& [id, node] : world_.state()->nodes()) leader_.OnReport(world_.Report(id));
  }
  AdminResponse Ask(const std::string& method, const std::string& target,
                    const std::string& body = "") {
    std::optional<AdminResponse> answer;
    service_.Handle({method, "/v1/admin/" + target, body},
                    [&](AdminResponse response) { answer = std::move(response); });
    EXPECT_TRUE(world_.clock().RunUntil([&] { return answer.has_value(); }));
    return answer.value_or(AdminResponse{});
  }
  json::value Get(const std::string& target) {
    const AdminResponse response = Ask("GET", target);
    EXPECT_EQ(response.status, 200u) << response.body;
    return json::parse(response.body);
  }
  void ExpectProblem(const AdminResponse& response, std::uint32_t status, const char* code) {
    EXPECT_EQ(response.status, status) << response.body;
    const json::value body = json::parse(response.body);
    EXPECT_EQ(body.at("code").as_string(), code);
    EXPECT_EQ(body.at("status").to_number<int>(), static_cast<int>(status));
    EXPECT_TRUE(body.at("retryable").is_bool());
    EXPECT_EQ(body.at("outcome").as_string(), "not_applied");
    EXPECT_FALSE(body.at("detail").as_string().empty());
  }
  // Nodes 2 and 3 join, and shard 0 gets a copy on each.
  void MakeThreeCopies() {
    mover_.Start();
    for (const std::uint32_t node : {2, 3}) {
      world_.Join(node);
      const MoveId id = world_.Start(ShardId{0}, ReplicaId{}, NodeId{node});
      ASSERT_TRUE(world_.clock().RunUntil([&] { return world_.Ended(id); }));
    }
  }
  // Shard 0 has voters on nodes 1 to 3; a move of the one on node 2 to node 4 waits for its Seal.
  MoveId MoveOfAThirdVoterAtSeal() {
    mover_.Start();
    for (const std::uint32_t node : {2, 3, 4}) world_.Join(node);
    const auto run = [&](MoveId id, rebalance::Stage stage) {
      EXPECT_TRUE(world_.clock().RunUntil([&] { return world_.Move(id).stage == stage; }));
      return id;
    };
    for (const std::uint32_t node : {2, 3}) {
      run(world_.Start(ShardId{0}, ReplicaId{}, NodeId{node}), rebalance::Stage::kDone);
    }
    world_.refused.insert(ChangeKind::kSeal);
    const MoveId id =
        run(world_.Start(ShardId{0}, ReplicaId{2}, NodeId{4}), rebalance::Stage::kSeal);
    mover_.Stop();
    world_.clock().RunFor(5s);
    world_.refused.clear();
    return id;
  }
  static std::vector<std::string> Keys(const json::value& value) {
    std::vector<std::string> keys;
    for (const auto& item : value.as_object()) keys.emplace_back(item.key());
    return keys;
  }

  PlacementWorld world_;
  PlacementLeader leader_{world_};
  MoveDriver mover_{world_};
  FormatUpgrader upgrader_{world_};
  AdminService service_{world_, leader_, mover_, upgrader_};
};

}  // namespace decree::node

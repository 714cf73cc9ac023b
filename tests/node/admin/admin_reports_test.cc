// What a new placement leader says of nodes that have not reported to it yet.
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>

#include "server/node/admin/admin_service.h"
#include "server/node/upgrade/format_upgrader.h"
#include "server/node/placement/move_driver.h"
#include "server/node/placement/placement_leader.h"
#include "tests/node/placement/placement_world.h"

namespace decree::node {
namespace {

class AdminReportsTest : public ::testing::Test {
 protected:
  AdminReportsTest() {
    leader_.Start();
    service_.Handle({"GET", "/v1/admin/cluster", ""},
                    [this](AdminResponse response) { answer_ = std::move(response); });
  }
  std::int64_t Told(const char* field) {
    EXPECT_TRUE(world_.clock().RunUntil([&] { return answer_.has_value(); }));
    return boost::json::parse(answer_->body).at(field).to_number<std::int64_t>();
  }

  PlacementWorld world_;
  PlacementLeader leader_{world_};
  MoveDriver mover_{world_};
  FormatUpgrader upgrader_{world_};
  AdminService service_{world_, leader_, mover_, upgrader_};
  std::optional<AdminResponse> answer_;
};

TEST_F(AdminReportsTest, NothingUntilTheyHave) {
  world_.clock().RunFor(200ms);
  ASSERT_FALSE(answer_) << "all nodes down: " << answer_->body;
  leader_.OnReport(world_.Report(NodeId{1}));
  EXPECT_EQ(Told("nodes_up"), 1);
  EXPECT_EQ(Told("shards_leaderless"), 0);
}

TEST_F(AdminReportsTest, ThatTheyAreDownIfTheyNeverDo) { EXPECT_EQ(Told("nodes_up"), 0); }

}  // namespace
}  // namespace decree::node

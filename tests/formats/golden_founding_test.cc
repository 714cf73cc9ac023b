// What the nodes of a cluster that they found together store and send, from format level 5 on.
#include "kv/upgrade/old_levels.h"
#include "rebalance/placement/founding.h"
#include "server/node/common/node_rpc.h"
#include "server/node/control/state/catalog.h"
#include "tests/formats/golden_file.h"

namespace decree::formats {
namespace {

TEST(GoldenFoundingTest, MessagesAndTheFirstLayoutStayTheSame) {
  GoldenFile file("founding.txt", kFifthRelease);
  const auto expect = [&](const std::string& name, const std::string& bytes) {
    EXPECT_EQ(file.Bytes(name, bytes), bytes) << name << kAdvice;
  };
  rebalance::Founding founding{ClusterId{7}, 8, 3, kFormatLevel5, {}};
  Incarnation disk{20};
  for (const char* zone : {"a", "a", "b", "", ""}) {
    rebalance::NodeRecord& founder = founding.nodes.emplace_back();
    founder.rpc = "n:" + std::to_string(founding.nodes.size());
    founder.zone = zone;
    founder.disks.resize(1 + founding.nodes.size() % 2);
    for (rebalance::DiskRecord& record : founder.disks) record.incarnation = disk = disk.Next();
  }
  expect("Founding", Encode(rebalance::PlacementChange(founding)));
  expect("FirstMap", Encode(FirstMap(founding).value()));
  expect("Identity", Encode(node::Identity{ClusterId{7}, NodeId{1}, 8, 3, true, {founding}}));
  expect("JoinResponse", Encode(node::JoinResponse{{NodeId{2}, {}, {}}, 5, {founding}}));
  expect("GatherResponse",
         Encode(node::GatherResponse{{{}, true, disk, "n:5"}, 5, {founding.nodes.back()}}));
}

}  // namespace
}  // namespace decree::formats

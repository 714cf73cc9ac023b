// The formats that level 4 adds.
#include <gtest/gtest.h>

#include "kv/api/split.h"
#include "rebalance/placement/placement.h"
#include "server/node/common/node_rpc.h"
#include "tests/formats/golden_file.h"
#include "tests/store/machine_fixture.h"

namespace decree::formats {
namespace {

TEST(GoldenLevel4Test, SplitsHaveRecountsLimitsAndWaits) {
  GoldenFile file("splits.txt", kFourthRelease);
  const auto expect = [&file](const std::string& name, const std::string& now) {
    EXPECT_EQ(file.Bytes(name, now), now) << name << kAdvice;
  };
  const Command recount{.kind = CommandKind::kRecount, .value = Encode(Recount{2, 30, 400})};
  expect("payload", EncodePayload({.hashed = true, .root_depth = {6}}, {3, {recount}}));
  file.Says("LimitFacts", store::LimitFacts{1, 2, {3, 4, 5, 6, 7}});
  store::MachineOnDisk replica;
  replica.EnterLevel4();
  replica.Do(store::OpenCommand(7));
  replica.Split();
  for (const char* row : {"mlimits", "lcompacted", "mhash"}) {
    expect(row, replica.engine().Get(row).value().value_or(""));
  }
  expect("Level4Report", Encode(node::WireReport{.next = {{{{{3}, 80}}, {{2, 700}, {}}}}}));
  const rebalance::SetSplitWaits waits{{{{{5}, rebalance::SplitCause::kLoad}, 900}}};
  expect("SetSplitWaits", Encode(rebalance::PlacementChange(waits)));
}

}  // namespace
}  // namespace decree::formats

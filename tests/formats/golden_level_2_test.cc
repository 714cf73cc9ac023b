// What format level 2 adds to the logs, byte for byte.
#include <gtest/gtest.h>

#include <string>

#include "kv/api/payload.h"
#include "rebalance/placement/placement.h"

namespace decree::formats {
namespace {

using namespace std::string_literals;

TEST(GoldenLevel2Test, APayloadHasItsHeaderBeforeTheBatch) {
  const PayloadHeader header{9, Slot{8}, {std::nullopt, RowHead{true, 7, 6, 5}}, -2};
  EXPECT_EQ(EncodePayload(header, {3, {}}),
            "\x04\x0b\x09\x08\x02\x00\x01\x01\x07\x06\x05\x01\x03\x03\x00"s);
}

TEST(GoldenLevel2Test, PlacementCommandsFollowThoseOfLevel1) {
  using rebalance::PlacementChange;
  const rebalance::Bootstrap bootstrap{ClusterId{5}, 8, 3, {}};
  const rebalance::RegisterNode join;
  EXPECT_EQ(Encode(PlacementChange(rebalance::BootstrapAtLevel{bootstrap, 2})),
            "\x0f" + Encode(bootstrap) + "\x02");
  EXPECT_EQ(Encode(PlacementChange(rebalance::JoinAtLevel{join, 2})),
            "\x10" + Encode(join) + "\x02");
  EXPECT_EQ(Encode(PlacementChange(rebalance::RaiseFormatLevel{2, {NodeId{4}}})),
            "\x11\x02\x01\x04");
  EXPECT_EQ(Encode(PlacementChange(rebalance::NoteComparison{ShardId{7}, "x"})), "\x12\x07\x01x");
}

}  // namespace
}  // namespace decree::formats

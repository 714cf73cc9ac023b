// The key counts in a replica's status, which release 0.7.0 adds.
#include <gtest/gtest.h>

#include "rebalance/move/move_rpc.h"
#include "server/node/common/key_count.h"
#include "tests/formats/golden_file.h"

namespace decree::formats {
namespace {

TEST(GoldenKeyCountTest, TheRequestIsNoStatusRequest) {
  GoldenFile file("key_counts.txt", kSeventhRelease);
  const node::KeyCountRequest request{{ShardId{4}, ReplicaId{3}}};
  ExpectWrittenAndRead(file, "KeyCountRequest", request);
  ExpectWrittenAndRead(file, "StatusWithKeyCounts",
                       node::StatusWithKeyCounts{{{Slot{9}, 6, 5}}, {.problem = "why"}});
  EXPECT_FALSE(Decode<rebalance::StatusRequest>(Encode(request)));
}

}  // namespace
}  // namespace decree::formats

#include "server/net/rpc/old_client.h"

#include <gtest/gtest.h>

#include <vector>

#include "kv/api/shard_map.h"
#include "kv/api/split.h"

namespace decree::net {
namespace {

TEST(OldClientTest, GetsTheRootsAsItsMap) {
  ShardMap map{ClusterId{7}, 9, std::vector<ShardEntry>(2), {}, {}};
  const RpcResponse roots{.body = Encode(map)};
  EXPECT_FALSE(TranslateForOldClient(Method::kGetMap, roots));
  map.children[ShardId{3}] = {};
  const auto translated = TranslateForOldClient(Method::kGetMap, {.body = Encode(map)});
  EXPECT_EQ(translated.value_or(RpcResponse{}).body, roots.body);
}

TEST(OldClientTest, IsToldToUpgradeByAShardThatHasSplit) {
  const RpcResponse refusal = AsSplitRefusal({}, {{1}, 2, 2});
  const RpcResponse told = TranslateForOldClient(Method::kScan, refusal).value_or(refusal);
  EXPECT_EQ(told.code, Errc::kImpossible);
  EXPECT_EQ(told.detail, "shard 1 has split, which this client library cannot follow; upgrade it");
  EXPECT_FALSE(TranslateForOldClient(Method::kScan, {.code = Errc::kStaleMap})) << "after a move";
}

TEST(OldClientTest, ACheckNamesItsShard) {
  const auto checked = [](const char* target) {
    return ShardCheckedBy({.method = Method::kAdmin, .body = Encode(AdminRequest{"POST", target})});
  };
  EXPECT_EQ(checked("/v1/admin/shards/12:check?timeout=1s"), ShardId{12});
  EXPECT_EQ(checked("/v1/admin/shards/placement:check"), std::nullopt);
  EXPECT_EQ(checked("/v1/admin/shards/12"), std::nullopt);
}

}  // namespace
}  // namespace decree::net

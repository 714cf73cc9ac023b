#include "kv/json/described.h"

#include <gtest/gtest.h>

#include <boost/json/serialize.hpp>

#include "kv/json/admin_moves.h"

namespace decree {
namespace {

TEST(DescribedTest, AnEmptyMemberIsNullUnlessItIsOmittable) {
  const admin::Alarm alarm{.kind = "a", .shard = kPlacementShard, .limit = "keys"};
  EXPECT_EQ(serialize(ToJson(alarm)),
            R"({"kind":"a","node":null,"shard":"placement","move":null,"limit":"keys",)"
            R"("reason":"","reason_text":""})");
}

TEST(DescribedTest, WhatIsWrittenIsReadAgain) {
  admin::Cluster cluster{.leader = 2, .failures_tolerated = -1, .nodes_degraded = {{"1", "why"}}};
  cluster.repair.on = true;
  cluster.spread = 0.25;
  cluster.alarms = {{.shard = ShardId{7}, .peer = 3}, {.shard = kPlacementShard}};
  const auto read = ParseJson<admin::Cluster>(serialize(ToJson(cluster)));
  ASSERT_TRUE(read) << read.error();
  EXPECT_EQ(ToJson<admin::Cluster>(*read), ToJson(cluster));
}

TEST(DescribedTest, AnotherReleaseMayHaveMoreOrFewerFields) {
  const auto move = ParseJson<admin::Move>(R"({"id":7,"lag":null,"colour":"red"})");
  ASSERT_TRUE(move) << move.error();
  EXPECT_EQ(move->id, 7U);
  EXPECT_FALSE(move->paused);
  EXPECT_EQ(move->json.at("colour"), "red");
}

TEST(DescribedTest, AValueOfAnotherTypeIsRefused) {
  for (const char* text : {"", "[]", "null", R"({"id":"7"})", R"({"id":-1})", R"({"id":0.5})",
                           R"({"from":4294967296})", R"({"shard":"first"})", R"({"stage":1})",
                           R"({"paused":"true"})"}) {
    EXPECT_FALSE(ParseJson<admin::Move>(text)) << text;
  }
  EXPECT_FALSE(ParseJson<admin::Moves>(R"({"moves":{}})"));
  EXPECT_FALSE(ParseJson<admin::Settings>(R"({"repair":"yes"})"));
}

}  // namespace
}  // namespace decree

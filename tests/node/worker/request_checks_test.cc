#include "server/node/worker/request_checks.h"

#include <gtest/gtest.h>

#include <string>

namespace decree::node {
namespace {

class RequestChecksTest : public testing::Test {
 protected:
  RequestChecksTest() { map_.shards.resize(4); }

  BatchOp OpIn(std::uint32_t shard, BatchOpKind kind = BatchOpKind::kPut) const {
    std::string key = "k";
    while (map_.Locate(key) != ShardId{shard}) key += 'k';
    return {kind, key, {}, {}, 0};
  }
  Errc Check(const Command& command, std::uint32_t shard) const {
    const Status status = CheckRequest(ViewOf(command), ShardId{shard}, &map_);
    return status ? Errc::kOk : status.error().code();
  }

  ShardMap map_;
};

TEST_F(RequestChecksTest, ABatchAcrossShardsMustReachItsHome) {
  Command batch{.kind = CommandKind::kCrossShardBatch, .ops = {OpIn(2), OpIn(0)}};
  EXPECT_EQ(Check(batch, 2), Errc::kOk);
  EXPECT_EQ(Check(batch, 0), Errc::kInvalidArgument);
  EXPECT_EQ(CheckRequest(ViewOf(batch), ShardId{2}, nullptr).error(), Errc::kUnavailable);
  batch.kind = CommandKind::kBatch;
  EXPECT_EQ(Check(batch, 2), Errc::kInvalidArgument);
  EXPECT_EQ(Check({.kind = CommandKind::kCrossShardBatch, .ops = {OpIn(2)}}, 2),
            Errc::kInvalidArgument);
}

TEST_F(RequestChecksTest, AReadBatchHasOnlyReadsOfItsShard) {
  const auto passes = [&](const txn::ReadBatch& read) {
    return CheckRequest(read, ShardId{1}, &map_).has_value();
  };
  EXPECT_TRUE(passes({{OpIn(1, BatchOpKind::kGet)}, {5}}));
  EXPECT_FALSE(passes({{OpIn(1)}, {5}}));
  EXPECT_FALSE(passes({{OpIn(2, BatchOpKind::kGet)}, {5}}));
  EXPECT_FALSE(passes({{OpIn(1, BatchOpKind::kGet)}, {}}));
  EXPECT_FALSE(passes({{OpIn(1, BatchOpKind::kGet)}, {512}}));
}

}  // namespace
}  // namespace decree::node

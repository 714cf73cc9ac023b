// How batches across shards and batches that only read are sent.
#include "tests/api/caller_fixture.h"

namespace decree {
namespace {

class CallerBatchesTest : public CallerTest {
 protected:
  CallerBatchesTest() { map_ = MapOf({1, 2, 3}, 1, 16); }
  static Operation BatchOn(BatchOpKind kind, const std::string& first, const std::string& second) {
    return {.kind = OperationKind::kBatch, .ops = {{kind, first}, {kind, second}}};
  }
};

TEST_F(CallerBatchesTest, KeysOfSeveralShardsGoToTheHighestAsOneCommand) {
  ASSERT_NE(ShardOf("t", 16), ShardOf("u", 16));
  EXPECT_EQ(Do(BatchOn(BatchOpKind::kPut, "t", "u")).code, Errc::kOk);
  const auto sent = courier_.CallsOf(CommandKind::kCrossShardBatch);
  ASSERT_EQ(sent.size(), 1u);
  EXPECT_EQ(sent[0].request.shard, std::max(ShardOf("t", 16), ShardOf("u", 16)));
  EXPECT_EQ(sent[0].command().ops.size(), 2u);
  EXPECT_EQ(sent[0].command().session.sequence, 1u);
}

TEST_F(CallerBatchesTest, OneThatOnlyReadsHasNoSessionAndNoUnknownOutcome) {
  EXPECT_EQ(Do(BatchOn(BatchOpKind::kGet, "t", "u")).code, Errc::kOk);
  ASSERT_EQ(courier_.calls.size(), 1u);
  EXPECT_EQ(courier_.calls[0].command().session.client, 0u);
  courier_.on_call = nullptr;
  EXPECT_EQ(Do(BatchOn(BatchOpKind::kGet, "t", "u")).code, Errc::kUnavailable);
  courier_.on_call = [](const SeenCall&) { return Refuses(Errc::kSessionExpired); };
  EXPECT_EQ(Do(BatchOn(BatchOpKind::kGet, "t", "u")).code, Errc::kUnavailable);
}

TEST_F(CallerBatchesTest, TheShardOfACounterIsTheHome) {
  const auto [low, high] =
      ShardOf("t", 16) < ShardOf("u", 16) ? std::pair("t", "u") : std::pair("u", "t");
  const Operation batch{.kind = OperationKind::kBatch,
                        .ops = {{BatchOpKind::kPut, high}, {BatchOpKind::kAdd, low, "1"}}};
  EXPECT_EQ(Do(batch).shard, ShardOf(low, 16));
}

}  // namespace
}  // namespace decree

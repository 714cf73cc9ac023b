// Scans of all shards: six shards on three nodes, where node 1 + s % 3 leads shard s.
#include "kv/routing/key_scan.h"
#include "tests/api/caller_fixture.h"

namespace decree {
namespace {

class CallerScansTest : public CallerTest {
 protected:
  CallerScansTest() {
    map_ = MapOf({1, 2, 3}, 1, 8);
    courier_.on_call = [this](const SeenCall& call) { return Answer(call); };
  }

  static NodeId LeaderOf(ShardId shard) { return NodeId{1 + shard.value % 3}; }
  static ScanRow RowOf(ShardId shard) { return {"k" + ToString(shard), "v", 1}; }

  RpcResponse Answer(const SeenCall& call) const {
    RpcResponse response = Serves(call);
    if (error_ != Errc::kOk) return Refuses(error_);
    const auto request = Decode<ScanShardsRequest>(call.request.body).value();
    ScanShardsResult result;
    for (const ShardPosition& position : request.shards) {
      ShardPage& page = result.pages.emplace_back();
      if (position.shard == damaged_) {
        page.code = Errc::kCorruption;
      } else if (call.node == LeaderOf(position.shard) ||
                 request.consistency == Consistency::kStale) {
        page.rows = {RowOf(position.shard)};
      } else {
        page.code = Errc::kNotLeader;
        page.leader = LeaderOf(position.shard);
      }
    }
    if (result.pages[0].code != Errc::kOk) {
      return Refuses(result.pages[0].code, result.pages[0].leader);
    }
    response.body = Encode(result);
    return response;
  }

  OperationResult Scan(KeyRange range = {}) {
    courier_.calls.clear();
    if (range.consistency != Consistency::kStale) range.consistency = Consistency::kPerShard;
    return Do(ToOperation(std::move(range), 2s));
  }

  Errc error_ = Errc::kOk;  // of every request
  std::optional<ShardId> damaged_;
};

TEST_F(CallerScansTest, OnceLeadersAreKnownEachNodeGetsOneRequest) {
  EXPECT_EQ(Scan().scan.rows.size(), 8u);
  EXPECT_LE(courier_.calls.size(), 4u) << "the first response names the other leaders";
  const OperationResult result = Scan();
  EXPECT_EQ(result.scan.rows.size(), 8u);
  EXPECT_TRUE(result.scan.complete);
  EXPECT_EQ(courier_.calls.size(), 3u);
  EXPECT_EQ(result.shard, ShardId{0});
  EXPECT_EQ(result.last_shard, ShardId{7});
}

TEST_F(CallerScansTest, AStaleScanAsksOneReplicaOfShardsWithTheSameVoters) {
  EXPECT_EQ(Scan({.consistency = Consistency::kStale}).scan.rows.size(), 8u);
  EXPECT_EQ(courier_.calls.size(), 1u);
}

TEST_F(CallerScansTest, AShardThatCannotBeReadFailsTheScanWithItsError) {
  damaged_ = ShardId{4};
  const OperationResult result = Scan();
  EXPECT_EQ(result.code, Errc::kCorruption);
  EXPECT_EQ(result.shard, ShardId{4});
  EXPECT_EQ(caller_->under_way(), 0u);
}

TEST_F(CallerScansTest, AnEmptyRangeIsAnsweredLaterWithoutARequest) {
  caller_->OfferMap(map_);
  EXPECT_TRUE(Scan({.start = "b", .end = "a"}).scan.complete);
  EXPECT_TRUE(courier_.calls.empty());
}

TEST_F(CallerScansTest, CancellingOrClosingEndsItsRequests) {
  Scan();
  courier_.on_call = nullptr;
  const auto cancelled = Start(ToOperation({}, 2s));
  EXPECT_EQ(caller_->under_way(), 5u) << "three requests, the scan and its confirmation";
  caller_->Cancel(last_id_);
  EXPECT_EQ(cancelled->value().code, Errc::kCancelled);
  EXPECT_EQ(caller_->under_way(), 0u);
  const auto closed = Start(ToOperation({}, 2s));
  caller_.reset();
  EXPECT_EQ(closed->value().code, Errc::kCancelled);
}

TEST_F(CallerScansTest, SilentNodesFailItAtItsDeadline) {
  caller_->OfferMap(map_);
  courier_.on_call = courier_.on_map = nullptr;
  const OperationResult result = Scan();
  EXPECT_EQ(result.code, Errc::kUnavailable);
  EXPECT_TRUE(result.detail.starts_with("no response from node")) << result.detail;
}

TEST_F(CallerScansTest, AForbiddenRangeFailsWithoutARetry) {
  error_ = Errc::kUnauthorized;
  EXPECT_EQ(Scan().code, Errc::kUnauthorized);
  EXPECT_EQ(caller_->under_way(), 0u);
}

TEST_F(CallerScansTest, TheTimeoutOfACountAppliesToEachRequest) {
  map_ = MapOf({1});
  courier_.delay = 100ms;
  courier_.on_call = [pages = std::make_shared<int>(0)](const SeenCall& call) {
    ShardPage page{.count = 5};
    if (++*pages < 9) page.next = std::to_string(*pages);
    RpcResponse response = Serves(call);
    response.body = Encode(ScanShardsResult{{page}});
    return response;
  };
  const OperationResult result =
      Do(ToOperation({.consistency = Consistency::kPerShard}, 300ms, OperationKind::kCount));
  EXPECT_EQ(result.code, Errc::kOk) << result.detail;
  EXPECT_EQ(result.count, 45u);
}

}  // namespace
}  // namespace decree

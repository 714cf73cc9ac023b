// Reads that take long: they are not repeated, not blamed on silence, and their pages get shorter.
#include "kv/api/read_snapshot.h"
#include "kv/routing/key_scan.h"
#include "tests/api/caller_fixture.h"

namespace decree {
namespace {

class CallerSlowReadsTest : public CallerTest {
 protected:
  static constexpr int kListedKeys = 400;

  static Operation GetFromSnapshotAt(NodeId holder) {
    ReadSnapshotId id{7, "", ShardRanges(1), {}};
    id.SetHolder(ShardId{0}, holder);
    Operation get = GetOperation("k");
    get.snapshot = std::make_shared<const ReadSnapshotId>(std::move(id));
    return get;
  }
  std::size_t CallsTo(NodeId node) const {
    return std::ranges::count(courier_.calls, node, &SeenCall::node);
  }

  static std::string ListedKey(int number) { return std::to_string(1000 + number); }
  // Each request reads two rows of each of four shards. Shard 0 has more than half of the keys.
  void ServeSlowly(Duration delay) {
    map_ = MapOf({1}, 1, 4);
    caller_->OfferMap(map_);
    courier_.delay = delay;
    courier_.on_call = [](const SeenCall& call) {
      const auto request = Decode<ScanShardsRequest>(call.request.body).value();
      ScanShardsResult result;
      for (const ShardPosition& position : request.shards) {
        result.pages.push_back(TwoRowsOf(request, position));
      }
      return RpcResponse{.served_by = call.node, .body = Encode(result)};
    };
  }
  static ShardPage TwoRowsOf(const ScanShardsRequest& request, const ShardPosition& position) {
    const ScanOrder order{request.reverse};
    const std::string& from =
        order.Later(order.reverse ? request.end : request.start, position.start);
    ShardPage page;
    for (int i = 0; i < kListedKeys && !page.next; ++i) {
      const int number = order.reverse ? kListedKeys - 1 - i : i;
      const std::string key = ListedKey(number);
      const auto shard = static_cast<std::uint32_t>(std::max(0, number % 7 - 3));
      if (shard != position.shard.value || (!from.empty() && order.KeyPrecedes(key, from)))
        continue;
      if (page.rows.size() < 2 &&
          order.KeyPrecedes(key, order.reverse ? request.start : request.end)) {
        page.rows.push_back({key, "", 1});
      } else {
        page.next = order.PositionOf(key);
      }
    }
    return page;
  }
};

TEST_F(CallerSlowReadsTest, ANodeThatRespondsGetsAReadOnce) {
  caller_->OfferMap(map_);
  courier_.on_call = [](const SeenCall& call) -> std::optional<RpcResponse> {
    if (call.node == NodeId{1}) return std::nullopt;
    return Refuses(Errc::kNotLeader, NodeId{1});
  };
  const OperationResult result = Do(ToOperation({}, 2s));
  EXPECT_EQ(CallsTo(NodeId{1}), 1u);
  EXPECT_GT(CallsTo(NodeId{2}), 0u) << "another node may have become the leader";
  EXPECT_EQ(result.code, Errc::kUnavailable);
  EXPECT_TRUE(result.detail.starts_with("node 1 is up, but")) << result.detail;
}

TEST_F(CallerSlowReadsTest, ASilentNodeGetsTheReadAgain) {
  caller_->OfferMap(MapOf({1}));
  courier_.on_call = courier_.on_map = nullptr;
  EXPECT_EQ(Do(GetOperation("k")).detail, "no response from node 1");
  EXPECT_EQ(courier_.calls.size(), 2u);
}

TEST_F(CallerSlowReadsTest, ARefusalOfTheOverdueAttemptIsFollowedAtOnce) {
  map_ = MapOf({1});
  courier_.on_call = nullptr;
  const auto get = Start(GetOperation("k"));
  executor_.RunFor(1300ms);
  ASSERT_EQ(courier_.calls.size(), 1u);
  courier_.on_call = Serves;
  const SeenCall first = courier_.calls.front();
  first.reply(Refuses(Errc::kOutcomeUnknown));  // the connection has broken
  executor_.RunFor(50ms);
  EXPECT_EQ(get->value().code, Errc::kOk);
}

TEST_F(CallerSlowReadsTest, AReadThatWasLostIsRepeatedInTheEnd) {
  map_ = MapOf({1});
  courier_.on_call = [this](const SeenCall& call) {
    return courier_.calls.size() > 1 ? std::optional(Serves(call)) : std::nullopt;
  };
  Operation operation = GetOperation("k");
  operation.timeout = 10s;
  const auto get = Start(std::move(operation));
  executor_.RunFor(10s);
  EXPECT_EQ(get->value().code, Errc::kOk);
  EXPECT_EQ(get->value().attempts, 2u);
}

TEST_F(CallerSlowReadsTest, ASlowHolderDoesNotEndASnapshot) {
  courier_.on_call = nullptr;
  EXPECT_EQ(Do(GetFromSnapshotAt(NodeId{2})).code, Errc::kUnavailable);
  EXPECT_EQ(courier_.calls.size(), 1u);
  courier_.on_map = nullptr;
  EXPECT_EQ(Do(GetFromSnapshotAt(NodeId{2})).code, Errc::kSnapshotExpired) << "a silent one does";
}

TEST_F(CallerSlowReadsTest, ARemovedHolderEndsASnapshotAtOnceButANewOneDoesNot) {
  ASSERT_EQ(Do(GetFromSnapshotAt(NodeId{2})).code, Errc::kOk);
  map_ = MapOf({1, 2, 3, 4}, 2);
  EXPECT_EQ(Do(GetFromSnapshotAt(NodeId{4})).code, Errc::kOk);
  map_ = MapOf({1, 2, 3}, 3);
  courier_.on_call = [](const SeenCall&) { return Refuses(Errc::kUnavailable); };
  const auto get = Start(GetFromSnapshotAt(NodeId{4}));
  executor_.RunFor(100ms);
  EXPECT_EQ(get->value().code, Errc::kSnapshotExpired);
  EXPECT_NE(get->value().detail.find("removed"), std::string::npos) << get->value().detail;
}

TEST_F(CallerSlowReadsTest, SlowPagesAreShortAndLeaveNoGap) {
  ServeSlowly(130ms);
  for (const bool reverse : {false, true}) {
    std::vector<std::string> keys;
    KeyRange range{.keys_only = true, .consistency = Consistency::kPerShard, .reverse = reverse};
    for (bool complete = false; !complete;) {
      const OperationResult page = Do(ToOperation(range, 2s));
      ASSERT_EQ(page.code, Errc::kOk) << page.detail;
      complete = page.scan.complete;
      ASSERT_TRUE(complete || !page.scan.rows.empty());
      for (const ScanRow& row : page.scan.rows) keys.push_back(range.after = row.key);
    }
    if (reverse) std::ranges::reverse(keys);
    ASSERT_EQ(keys.size(), std::size_t{kListedKeys});
    for (int i = 0; i < kListedKeys; ++i) ASSERT_EQ(keys[i], ListedKey(i));
  }
}

TEST_F(CallerSlowReadsTest, APageThatTakesLessThanHalfOfItsTimeoutIsWhole) {
  ServeSlowly(8ms);
  const OperationResult page =
      Do(ToOperation({.keys_only = true, .consistency = Consistency::kPerShard}, 2s));
  EXPECT_EQ(page.scan.rows.size(), std::size_t{kListedKeys});
  EXPECT_TRUE(page.scan.complete);
}

TEST_F(CallerSlowReadsTest, APageWithoutATimeLimitOutlastsItsTimeout) {
  ServeSlowly(20ms);
  const OperationResult page = Do(ToOperation(
      {.consistency = Consistency::kPerShard, .page_time = PageTime::kUnlimited}, 100ms));
  EXPECT_EQ(page.scan.rows.size(), std::size_t{kListedKeys});
  EXPECT_TRUE(page.scan.complete);
}

}  // namespace
}  // namespace decree

// Which requests a read of several shards sends to show one instant.
#include "kv/routing/consistent_read.h"

#include "kv/api/read_snapshot.h"
#include "tests/api/caller_fixture.h"

namespace decree {
namespace {

class ConsistentReadTest : public CallerTest {
 protected:
  ConsistentReadTest() {
    map_ = MapOf({1}, 1, 4);
    courier_.on_map = [this](const SeenCall&) {
      return RpcResponse{.body = Encode(*map_), .info = {{.format_level = level_}}};
    };
    courier_.on_call = [this](const SeenCall& call) {
      return RpcResponse{.served_by = call.node, .body = Answer(call.request)};
    };
  }

  std::string Answer(const RpcRequest& request) {
    if (request.method == Method::kReleaseReadSnapshot) {
      steps_ += "release";
      return {};
    }
    if (request.method == Method::kTakeReadSnapshot) {
      steps_ += "take ";
      const ReadSnapshotId id{1, "", ShardRanges(4), std::vector(4, NodeId{1})};
      return Encode(TakenReadSnapshot{.id = id.ToText()});
    }
    last_ = Decode<ScanShardsRequest>(request.body).value();
    const bool confirms = !last_.extras->stamps->confirm.empty();
    steps_ += confirms ? "confirm " : request.reads_view() ? "view " : "read ";
    ScanShardsResult result;
    for (const ShardPosition& position : last_.shards) {
      ShardPage& page = result.pages.emplace_back();
      if (!confirms) page.rows = {{"k" + ToString(position.shard), "v", 1}};
      if (last_.extras->stamps->wanted)
        result.totals->stamps.push_back({10 + position.shard.value});
    }
    if (confirms && changes_-- > 0) result.pages.back().count = 1;
    return Encode(result);
  }

  std::string StepsOf(KeyRange range) {
    EXPECT_EQ(Do(ToOperation(std::move(range), 2s)).code, Errc::kOk);
    executor_.RunFor(10ms);
    return std::exchange(steps_, {});
  }

  FormatLevel level_ = kFormatLevel8;
  int changes_ = 0;  // confirmations that fail
  std::string steps_;
  ScanShardsRequest last_;
};

TEST_F(ConsistentReadTest, OneShardOrAWeakerReadTakesOneRequest) {
  EXPECT_EQ(StepsOf({.prefix = "{tag}"}), "read ");
  EXPECT_EQ(StepsOf({.consistency = Consistency::kStale}), "read ");
  EXPECT_EQ(StepsOf({.consistency = Consistency::kPerShard}).find("confirm"), std::string::npos);
}

TEST_F(ConsistentReadTest, EachShardConfirmsWhatThePageCovers) {
  EXPECT_EQ(StepsOf({.prefix = "k", .limit = 2}), "read confirm ");
  EXPECT_EQ(last_.prefix, "k");
  EXPECT_EQ(last_.end, std::string("k1\0", 3));
  ASSERT_EQ(last_.shards.size(), 4U);
  EXPECT_EQ(last_.extras->stamps->confirm[3].stamp.version, 13U);
}

TEST_F(ConsistentReadTest, ASnapshotFollowsOnlyRepeatedChanges) {
  changes_ = 2;
  EXPECT_EQ(StepsOf({}), "read confirm read confirm read confirm ");
  changes_ = 3;
  EXPECT_EQ(StepsOf({}), "read confirm read confirm read confirm take view release");
}

TEST_F(ConsistentReadTest, AConfirmationOfSeveralRequestsEndsWithinTheTimeoutOfItsScan) {
  const Instant began = executor_.Now();
  courier_.delay = 450ms;
  courier_.on_call = [&](const SeenCall& call) {
    auto result = Decode<ScanShardsResult>(Answer(call.request)).value();
    for (std::size_t i = 0; i < last_.extras->stamps->confirm.size(); ++i) {
      const bool is_due = call.at >= began + (2 + last_.shards[i].shard.value) * 450ms;
      if (!is_due) result.pages[i].code = Errc::kBusy;  // so each request confirms one shard
    }
    return RpcResponse{.served_by = call.node, .body = Encode(result)};
  };
  const auto scan = Start(ToOperation({}, 2s));
  executor_.RunFor(2100ms);
  EXPECT_TRUE(scan->has_value() && (*scan)->code != Errc::kOk);
  EXPECT_TRUE(steps_.starts_with("read confirm confirm")) << steps_;
}

TEST_F(ConsistentReadTest, NodesOfThePreviousReleaseAreAskedForNoStamp) {
  level_ = kOldestLevel;
  EXPECT_EQ(StepsOf({}), "read take view release");
}

}  // namespace
}  // namespace decree

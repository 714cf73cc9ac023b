// When a Router renews a snapshot, and when it stops.
#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "kv/api/limits.h"
#include "kv/routing/read_snapshots.h"
#include "tests/api/caller_fixture.h"

namespace decree {
namespace {

class SnapshotRenewerTest : public CallerTest {
 protected:
  SnapshotRenewerTest() {
    caller_->OfferMap(map_);
    courier_.on_call = [this](const SeenCall& call) {
      if (call.request.method != Method::kTakeReadSnapshot) return Refuses(read_code_);
      const TakeReadSnapshot take = Decode<TakeReadSnapshot>(call.request.body).value();
      const ReadSnapshotId id{++last_number_, take.prefix, ShardRanges(1), {NodeId{2}}};
      return RpcResponse{.body = Encode(TakenReadSnapshot{.id = id.ToText()})};
    };
  }

  std::shared_ptr<const ReadSnapshotId> Take(TakeReadSnapshot take = {}, bool renews = true) {
    Operation operation = TakeSnapshotOperation(std::move(take), 2s);
    operation.renews = renews;
    const auto taken = Start(std::move(operation));
    executor_.RunFor(courier_.delay);
    EXPECT_EQ(taken->value().code, Errc::kOk);
    return taken->value().snapshot;
  }
  std::vector<SeenCall> RenewalsDuring(Duration time) {
    courier_.calls.clear();
    executor_.RunFor(time);
    return courier_.calls;
  }

  Errc read_code_ = Errc::kNotFound;
  std::uint64_t last_number_ = 0;
};

TEST_F(SnapshotRenewerTest, EachHeldSnapshotCostsFourGetsPerTtl) {
  std::vector<std::shared_ptr<const ReadSnapshotId>> held(1024);
  for (auto& snapshot : held) snapshot = Take();
  const std::vector<SeenCall> renewals = RenewalsDuring(121s);
  EXPECT_EQ(renewals.size(), 8 * held.size());
  for (const SeenCall& call : renewals) {
    ASSERT_EQ(call.request.method, Method::kRead);
    ASSERT_EQ(call.node, NodeId{2});
  }
  const auto of_last = [](const SeenCall& call) { return call.request.view->snapshot == 1024; };
  EXPECT_EQ(std::ranges::count_if(renewals, of_last), 8);
  held.clear();
  EXPECT_TRUE(RenewalsDuring(20s).empty());
  EXPECT_EQ(executor_.pending(), 0U);
}

TEST_F(SnapshotRenewerTest, TheKeyOfARenewalIsValidAndWithinThePrefix) {
  for (const std::string& prefix : {std::string(), std::string(kMaxKeyBytes, 'p')}) {
    const auto snapshot = Take({.prefix = prefix, .ttl_ms = 1});
    const std::vector<SeenCall> renewals = RenewalsDuring(1050ms);
    ASSERT_EQ(renewals.size(), 10U) << "however short the TTL is";
    const std::string key = Decode<ReadRequest>(renewals[0].request.body).value().key;
    EXPECT_TRUE(key.starts_with(prefix) && CheckKey(key));
  }
}

TEST_F(SnapshotRenewerTest, OneThatIsTakenForAnotherProcessIsNotRenewed) {
  const auto snapshot = Take({}, /*renews=*/false);
  EXPECT_TRUE(RenewalsDuring(120s).empty());
}

TEST_F(SnapshotRenewerTest, DroppedSnapshotsLeaveNothingThatGrows) {
  const auto held = Take();
  for (int i = 0; i < 1000; ++i) Take();
  EXPECT_LE(executor_.pending(), 4U);
}

TEST_F(SnapshotRenewerTest, ItOutlastsAnOutageThatIsShorterThanTheTtl) {
  const auto snapshot = Take();
  read_code_ = Errc::kUnavailable;
  EXPECT_FALSE(RenewalsDuring(54s).empty());
  read_code_ = Errc::kNotFound;
  EXPECT_FALSE(RenewalsDuring(5s).empty());
  EXPECT_EQ(RenewalsDuring(600s).size(), 40U);
}

TEST_F(SnapshotRenewerTest, ItStopsWithinATtlAfterTheSnapshotHasEnded) {
  const auto snapshot = Take();
  read_code_ = Errc::kSnapshotExpired;
  EXPECT_LE(RenewalsDuring(65s).size(), 14U);
  EXPECT_TRUE(RenewalsDuring(600s).empty());
}

TEST_F(SnapshotRenewerTest, ItEndsWithItsRouterAlsoDuringARenewal) {
  const auto renewing = Take({.ttl_ms = 4000});
  const auto waiting = Take();
  courier_.on_call = nullptr;
  ASSERT_EQ(RenewalsDuring(1100ms).size(), 1U);
  EXPECT_EQ(renewing.use_count(), 1);
  caller_.reset();
  EXPECT_TRUE(RenewalsDuring(120s).empty());
}

}  // namespace
}  // namespace decree

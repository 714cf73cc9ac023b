// Bulk writes through a Router, on a node that may report other clients.
#include "kv/routing/bulk_pacer.h"

#include "kv/api/bulk.h"
#include "tests/api/caller_fixture.h"

namespace decree {
namespace {

class BulkPacerTest : public CallerTest {
 protected:
  BulkPacerTest() {
    map_ = MapOf({1});
    caller_ = std::make_unique<Router>(executor_, courier_, CallerOptions{.bulk = true});
    courier_.delay = 10ms;
    courier_.on_call = [this](const SeenCall& call) -> std::optional<RpcResponse> {
      if (silent_) return std::nullopt;
      RpcResponse response = Serves(call);
      response.info->others_active = others_active_;
      return response;
    };
  }

  // Each fills half of a round.
  void StartPuts(int count) {
    for (int i = 0; i < count; ++i) {
      results_.push_back(Start(PutOperation("k", std::string(BulkPacer::kRoundBytes / 2, 'v'))));
    }
  }
  void BeginYielding() {
    others_active_ = true;
    ASSERT_EQ(Do(PutOperation("k")).code, Errc::kOk);
    courier_.calls.clear();
  }
  std::size_t SentAfter(Duration time) {
    executor_.RunFor(time);
    return courier_.CallsOf(CommandKind::kPut).size();
  }

  std::vector<std::shared_ptr<std::optional<OperationResult>>> results_;
  bool others_active_ = false;
  bool silent_ = false;
};

TEST_F(BulkPacerTest, WithoutOtherClientsNothingWaits) {
  ASSERT_EQ(Do(PutOperation("k")).code, Errc::kOk);
  StartPuts(20);
  EXPECT_EQ(SentAfter(0ms), 21U);
  EXPECT_TRUE(IsBulk(ViewOf(courier_.calls.back().command())));
}

TEST_F(BulkPacerTest, RoundsArePausedUntilTheOtherClientsAreGone) {
  BeginYielding();
  StartPuts(20);
  const Duration period = (1 + BulkPacer::kPauseFactor) * courier_.delay;
  EXPECT_EQ(SentAfter(period - 1ms), 2U);
  EXPECT_EQ(SentAfter(1ms), 4U);
  others_active_ = false;
  EXPECT_EQ(SentAfter(courier_.delay), 20U);
}

TEST_F(BulkPacerTest, PausesDoNotCountTowardsTheTimeout) {
  BeginYielding();
  StartPuts(200);
  EXPECT_LT(SentAfter(2 * Operation().timeout), 200U);
  executor_.RunFor(60s);
  for (const auto& result : results_) EXPECT_EQ(result->value().code, Errc::kOk);
}

TEST_F(BulkPacerTest, WithoutAClusterTheWaitingWritesFailTogether) {
  BeginYielding();
  silent_ = true;
  StartPuts(20);
  executor_.RunFor(2 * Operation().timeout);
  EXPECT_EQ(caller_->under_way(), 0U);
}

TEST_F(BulkPacerTest, AnUnansweredRoundDoesNotStopLaterWritesUntilItsTimeout) {
  BulkPacer pacer;
  const Instant start = executor_.Now();
  pacer.OnStarted(start, 1, 1);
  pacer.OnEnded(start, /*others_active=*/true);
  pacer.OnStarted(start, 1, BulkPacer::kRoundBytes);
  const Instant overdue = start + BulkPacer::kLongestPause;
  ASSERT_EQ(pacer.NextStart(), overdue);
  pacer.OnStarted(overdue, 1, 1);
  EXPECT_LE(pacer.NextStart(), overdue);
}

TEST_F(BulkPacerTest, CancellingTheFirstWaitingWriteDoesNotStrandTheOthers) {
  BeginYielding();
  StartPuts(4);
  EXPECT_EQ(SentAfter(2 * courier_.delay), 2U);
  caller_->Cancel(last_id_ - 1);
  EXPECT_EQ(results_[2]->value().code, Errc::kCancelled);
  EXPECT_EQ(SentAfter(1s), 3U);
}

TEST_F(BulkPacerTest, AConditionalPutKeepsItsCondition) {
  Operation put = PutOperation("k");
  put.condition.kind = ConditionKind::kAbsent;
  Do(put);
  EXPECT_EQ(courier_.calls.back().command().condition.kind, ConditionKind::kAbsent);
}

}  // namespace
}  // namespace decree

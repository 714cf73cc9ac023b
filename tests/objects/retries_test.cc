// The default limits of retries, on a simulated clock.
#include "client/backup/objects/s3/retries.h"

#include "tests/objects/support.h"

namespace decree::objects {
namespace {

Refusal RefusalWith(Remedy remedy, Duration retry_after = 0s) {
  return {Error(Errc::kUnavailable, "failed"), remedy, /*from_store=*/true, retry_after};
}

Duration TimeUntilGivingUp(const Refusal& refusal, bool store_works) {
  Retries retries({});
  Duration elapsed{0};
  while (const auto next = retries.OnFailure(refusal, elapsed, store_works)) {
    EXPECT_LE(next->backoff, 10s);
    elapsed += std::max(next->backoff, refusal.retry_after);
  }
  return elapsed;
}

TEST(RetriesTest, OnlyATransientFailureOfAStoreThatWorkedIsRetriedForMinutes) {
  EXPECT_EQ(TimeUntilGivingUp(RefusalWith(Remedy::kRetry), true), 302'700ms);
  EXPECT_EQ(TimeUntilGivingUp(RefusalWith(Remedy::kRetry), false), 6300ms);
  EXPECT_EQ(TimeUntilGivingUp(ExplainNoResponse({Errc::kUnavailable, "refused"}), false), 1500ms);
  EXPECT_EQ(TimeUntilGivingUp(RefusalWith(Remedy::kRetryBriefly), true), 6300ms);
  EXPECT_EQ(TimeUntilGivingUp(RefusalWith(Remedy::kNewCredentials), true), 6300ms);
  EXPECT_EQ(TimeUntilGivingUp(RefusalWith(Remedy::kNone), true), 0s);
}

TEST(RetriesTest, RetryAfterIsObeyedOnlyWithinTheWindow) {
  EXPECT_EQ(TimeUntilGivingUp(RefusalWith(Remedy::kRetry, 10s), false), 20s);
  EXPECT_EQ(TimeUntilGivingUp(RefusalWith(Remedy::kRetry, 2min), false), 0s);
  EXPECT_EQ(TimeUntilGivingUp(RefusalWith(Remedy::kRetry, 2min), true), 4min);
  EXPECT_EQ(TimeUntilGivingUp(RefusalWith(Remedy::kRetry, 1h), true), 0s);
}

TEST(RetriesTest, CredentialsThatExpireDuringAnOutageAreReplaced) {
  Retries retries({});
  for (int i = 0; i < 20; ++i) {
    const auto next = retries.OnFailure(RefusalWith(Remedy::kRetry), i * 10s, true);
    EXPECT_EQ(next.transform([](Retries::Next some) { return some.outage; }), i > 2) << i;
  }
  EXPECT_TRUE(retries.OnFailure(RefusalWith(Remedy::kNewCredentials), 200s, true));
}

}  // namespace
}  // namespace decree::objects

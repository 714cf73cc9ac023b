#include "kv/routing/lock_lease.h"

#include <gtest/gtest.h>

#include "kv/base/time.h"

namespace decree {
namespace {

constexpr LockLease::Time kAcquired{100s};

TEST(LockLeaseTest, LeavesRoomForTheMarginAndForDrift) {
  EXPECT_EQ(LockLease::Validity(10s, 1s), 7560ms);
  for (const std::chrono::milliseconds ttl : {2s, 16s, 600s, 86'400s}) {
    EXPECT_LE(LockLease::Validity(ttl, 1s) * 13 / 11, ttl - 1s) << "clocks that slew apart";
  }
}

TEST(LockLeaseTest, TheLongestTtlDoesNotOverflow) {
  constexpr std::chrono::milliseconds kTtl{9'000'000'000'000'000'000};
  EXPECT_EQ(LockLease::Validity(kTtl, 0s).count(), 7'560'000'000'000'000'000);
}

TEST(LockLeaseTest, ARenewalCountsFromItsRequest) {
  LockLease lease(9s, 0s, kAcquired);
  EXPECT_EQ(lease.next_renewal(), kAcquired + 3s);
  lease.OnRenewed(kAcquired + 3s, kAcquired + 8s);
  EXPECT_TRUE(lease.IsValid(kAcquired + 12s - 1ms));
  EXPECT_FALSE(lease.IsValid(kAcquired + 12s));
  EXPECT_EQ(lease.next_renewal(), kAcquired + 6s);
}

TEST(LockLeaseTest, ALateAnswerRevivesNoLease) {
  LockLease lease(9s, 0s, kAcquired);
  lease.OnRenewed(kAcquired + 3s, kAcquired + 9s);
  EXPECT_FALSE(lease.IsValid(kAcquired + 9s));
}

TEST(LockLeaseTest, AFailedRenewalIsRepeatedSoonAndExtendsNothing) {
  LockLease lease(9s, 2s, kAcquired);
  EXPECT_EQ(lease.next_renewal(), kAcquired + 2s);
  lease.OnRenewalFailed(kAcquired + 4s);
  EXPECT_EQ(lease.next_renewal(), kAcquired + 4050ms);
  EXPECT_EQ(lease.valid_until(), kAcquired + 9s);
}

}  // namespace
}  // namespace decree

#include "server/node/group/replicated_clock.h"

#include <gtest/gtest.h>

namespace decree::node {
namespace {

constexpr WallMs kHour = 3'600'000;
constexpr std::int64_t kSignedHour = kHour;
constexpr WallMs kStart = 1'700'000'000'000;

class ReplicatedClockTest : public testing::Test {
 protected:
  void Wait(Duration time) { now_ = now_ + time; }
  WallMs TrueTime() const { return kStart + static_cast<WallMs>(now_.ns / 1'000'000); }
  // Hears a leader whose clock is right, each heartbeat.
  void FollowFor(Duration time, std::int64_t offset_ms = 0) {
    for (const Instant end = now_ + time; now_ < end; Wait(50ms)) {
      clock_.Follow(now_, TrueTime(), offset_ms);
    }
  }
  static ClockReading Agreed(WallMs time) { return Between(time, time); }
  static ClockReading Between(WallMs earliest, WallMs latest) {
    return {static_cast<std::int64_t>(earliest), static_cast<std::int64_t>(latest)};
  }
  // One clock is right and one is not, and no third one decides.
  ClockReading Fast() const { return Between(TrueTime(), TrueTime() + kHour); }
  ClockReading Slow() const { return Between(TrueTime() - kHour, TrueTime()); }

  Instant now_{0};
  ReplicatedClock clock_;
};

TEST_F(ReplicatedClockTest, ANewLeaderWithAFastWallClockGoesOnWhereTheOldOneWas) {
  FollowFor(1s);
  Wait(400ms);
  clock_.Lead(now_, Fast(), 0, 0);
  EXPECT_EQ(clock_.Read(now_, Fast(), 0), TrueTime());
  Wait(10s);
  EXPECT_EQ(clock_.Read(now_, Fast(), 0), TrueTime());
  EXPECT_EQ(clock_.offset_ms(), 0);
  // When the wall clock is set right, it is followed again.
  EXPECT_EQ(clock_.Read(now_, Agreed(TrueTime() + 300), 0), TrueTime() + 300);
}

TEST_F(ReplicatedClockTest, ANewLeaderWithASlowWallClockGoesOnWhereTheOldOneWas) {
  FollowFor(1s);
  clock_.Lead(now_, Slow(), 0, 0);
  Wait(10s);
  EXPECT_EQ(clock_.Read(now_, Slow(), 0), TrueTime());
  EXPECT_EQ(clock_.offset_ms(), 0);
}

TEST_F(ReplicatedClockTest, AWallClockThatJumpsWhileItLeadsChangesOnlyTheOffset) {
  clock_.Lead(now_, Agreed(TrueTime()), 0, 0);
  EXPECT_EQ(clock_.Read(now_, Agreed(TrueTime()), 0), TrueTime());
  Wait(5s);
  EXPECT_EQ(clock_.Read(now_, Agreed(TrueTime() + kHour), 0), TrueTime());
  EXPECT_EQ(clock_.offset_ms(), -kSignedHour);
  Wait(5s);
  EXPECT_EQ(clock_.Read(now_, Agreed(TrueTime() - kHour), 0), TrueTime());
  EXPECT_EQ(clock_.offset_ms(), kSignedHour);
  clock_.Read(now_, Agreed(TrueTime() + 7), 0);
  EXPECT_EQ(clock_.offset_ms(), 0);
}

TEST_F(ReplicatedClockTest, AMinorityOfClocksChangesNoOffset) {
  clock_.Lead(now_, Agreed(TrueTime()), 0, 0);
  ClockReading alone = Agreed(TrueTime() + kHour);
  alone.from_majority = false;
  EXPECT_EQ(clock_.Read(now_, alone, 0), TrueTime());
  EXPECT_EQ(clock_.offset_ms(), 0);
}

TEST_F(ReplicatedClockTest, AfterARestartTheOutageCountsButTheOffsetDoesNot) {
  const WallMs applied = TrueTime() - 12 * kHour;
  clock_.Lead(now_, Agreed(TrueTime()), applied, -2 * kSignedHour);
  EXPECT_EQ(clock_.Read(now_, Agreed(TrueTime()), applied), applied + 10 * kHour);
}

TEST_F(ReplicatedClockTest, ARestartWithoutAgreementNeverMakesTimeJumpLater) {
  const WallMs applied = TrueTime() - 1000;
  clock_.Lead(now_, Slow(), applied, 0);
  EXPECT_EQ(clock_.Read(now_, Slow(), applied), applied);
  ReplicatedClock restarted;
  Wait(5s);
  restarted.Lead(now_, Agreed(TrueTime()), applied, clock_.offset_ms());
  EXPECT_EQ(restarted.Read(now_, Agreed(TrueTime()), applied), applied + 5000);
}

TEST_F(ReplicatedClockTest, AFastClockThatRestartsAloneExpiresNothing) {
  ClockReading alone = Agreed(TrueTime() + kHour);
  alone.from_majority = false;
  const WallMs applied = TrueTime() - 5000;
  clock_.Lead(now_, alone, applied, 0);
  EXPECT_EQ(clock_.Read(now_, alone, applied), applied);
  EXPECT_EQ(clock_.Read(now_, Agreed(TrueTime()), applied), applied);
  EXPECT_EQ(clock_.offset_ms(), -5000);
}

TEST_F(ReplicatedClockTest, AReplicaThatMissedALeaderTakesTheStoredOffset) {
  FollowFor(1s);
  Wait(10s);
  clock_.Lead(now_, Agreed(TrueTime()), 0, -kSignedHour);
  EXPECT_EQ(clock_.Read(now_, Agreed(TrueTime()), 0), TrueTime() - kHour);
}

TEST_F(ReplicatedClockTest, AFormerLeaderContinuesFromASuccessorThatResumedEarlier) {
  for (const bool from_majority : {true, false}) {
    ReplicatedClock clock;
    clock.Lead(now_, Agreed(TrueTime()), 0, 0);
    clock.Read(now_, Agreed(TrueTime()), 0);
    Wait(4s);
    clock.Follow(now_, TrueTime() - 3000, -3000);
    ClockReading cluster = Agreed(TrueTime());
    cluster.from_majority = from_majority;
    clock.Lead(now_, cluster, TrueTime() - 3500, -3000);
    EXPECT_EQ(clock.Read(now_, cluster, TrueTime() - 3500), TrueTime() - 3000);
  }
}

TEST_F(ReplicatedClockTest, AnOffsetThatAFollowerAlreadyKnewTurnsNothingBack) {
  FollowFor(4s, -kSignedHour);  // stored while the clocks were fast
  const WallMs last_batch = TrueTime() - 4000;
  clock_.Lead(now_, Agreed(TrueTime()), last_batch, -kSignedHour);
  EXPECT_EQ(clock_.Read(now_, Agreed(TrueTime()), last_batch), TrueTime());
}

TEST_F(ReplicatedClockTest, TimeNeverFallsAndDoesNotStandStill) {
  const WallMs applied = TrueTime() + kHour;  // an earlier leader was fast
  clock_.Lead(now_, Agreed(TrueTime()), applied, 0);
  EXPECT_EQ(clock_.Read(now_, Agreed(TrueTime()), applied), applied);
  for (int i = 0; i < 10'000; ++i) {  // read more often than every millisecond
    Wait(100us);
    clock_.Read(now_, Agreed(TrueTime()), applied);
  }
  EXPECT_EQ(clock_.Read(now_, Agreed(TrueTime()), applied), applied + 1000);
}

TEST_F(ReplicatedClockTest, AHeartbeatThatWasLongOnItsWayTurnsNothingBack) {
  FollowFor(1s);
  clock_.Follow(now_, TrueTime() - 3000, 0);
  clock_.Lead(now_, Fast(), 0, 0);
  EXPECT_GE(clock_.Read(now_, Fast(), 0), TrueTime() - 2);
}

TEST_F(ReplicatedClockTest, ClocksThatDriftApartAreFollowed) {
  FollowFor(1s);
  for (int i = 0; i < 20'000; ++i) {  // ours runs 1 % faster than the leader's
    Wait(50ms);
    const Instant theirs{now_.ns - (now_.ns - 1'000'000'000) / 100};
    clock_.Follow(now_, kStart + static_cast<WallMs>(theirs.ns / 1'000'000), 0);
  }
  const WallMs leader =
      kStart + static_cast<WallMs>((now_.ns - (now_.ns - 1'000'000'000) / 100) / 1'000'000);
  EXPECT_NEAR(static_cast<double>(clock_.Expected(now_)), static_cast<double>(leader), 2.0);
}

}  // namespace
}  // namespace decree::node

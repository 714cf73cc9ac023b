#include "kv/api/implicit_session.h"

#include <gtest/gtest.h>

#include "tests/store/machine_fixture.h"

namespace decree::store {
namespace {

class ImplicitSessionTest : public testing::Test, protected MachineOnDisk {
 protected:
  static constexpr WallMs kMinute = 60'000;

  static Command PutOf(std::uint64_t client, WallMs issued_ms, std::uint64_t sequence = 1) {
    Command put = PutCommand("k", "v");
    put.session = {client, sequence, sequence, ImplicitlyOpened(issued_ms)};
    return put;
  }
  Errc CodeOf(const Command& command) { return DoAtLevel5(command).code; }
};

TEST_F(ImplicitSessionTest, ARepeatGetsTheFirstResultForAnHour) {
  const Command put = PutOf(7, time_ms());
  const CommandResult first = DoAtLevel5(put);
  EXPECT_TRUE(first.created);
  Do(OpenCommand(8));
  PassTime(60 * kMinute);
  EXPECT_EQ(facts().sessions, 1U);  // it does not delay the end of the other one
  Reopen();
  EXPECT_EQ(Encode(DoAtLevel5(put)), Encode(first));
  EXPECT_EQ(machine().NextExpiry(), time_ms() + 70 * kMinute);
}

TEST_F(ImplicitSessionTest, AnotherRequestWithTheSameNumberIsRefused) {
  PayloadHeader header;
  header.UseFormatOf(kFormatLevel8);
  const auto run = [&](const Command& command) { return ApplyWith(header, {command}).at(0); };
  const Command put = PutOf(7, time_ms());
  const CommandResult first = run(put);
  Reopen();
  std::vector<Command> others(5, put);
  others[0].key = "other";
  others[1].value = "other";
  others[2].ttl_ms = 1000;
  others[3].condition.kind = ConditionKind::kPresent;
  others[4].kind = CommandKind::kDelete;
  for (const Command& other : others) EXPECT_EQ(run(other).code, Errc::kImpossible);
  EXPECT_EQ(Encode(run(put)), Encode(first));
  EXPECT_EQ(Encode(DoAtLevel5(put)), Encode(first)) << "a leader that does not know the level yet";
  EXPECT_EQ(facts().last_version, 1U);
}

TEST_F(ImplicitSessionTest, AnAcknowledgedWriteTakesNoSpaceAndDoesNotRunAgain) {
  for (std::uint64_t sequence = 1; sequence <= 20; ++sequence) DoAtLevel5(PutOf(7, 5, sequence));
  EXPECT_EQ(RowsWith("r"), 1U);
  EXPECT_EQ(CodeOf(PutOf(7, 5, 19)), Errc::kSessionExpired);
  EXPECT_EQ(facts().last_version, 20U);
}

TEST_F(ImplicitSessionTest, AnExpiredSessionStaysClosedAfterASplitAndARestart) {
  EnterLevel4();
  const Command put = PutOf(7, time_ms());
  DoAtLevel5(put);
  PassTime(70 * kMinute);
  EXPECT_EQ(RowsWith("s") + RowsWith("r"), 0U);
  Split();
  Reopen();
  const CommandResult late = DoAtLevel5(put);
  EXPECT_EQ(late.code, Errc::kSessionExpired);
  EXPECT_EQ(late.version, time_ms());
  EXPECT_EQ(facts().last_version, 1U);
}

TEST_F(ImplicitSessionTest, ShortLivedClientsEvictTheLeastRecentlyUsedAndNeverRunTwice) {
  Reopen({}, {.sessions = 4});
  Do(OpenCommand(100));
  Do(OpenCommand(101));
  for (std::uint64_t client = 1; client <= 20; ++client) {
    EXPECT_EQ(CodeOf(PutOf(client, client)), Errc::kOk);
    EXPECT_EQ(CodeOf(PutOf(99, 1, client)), Errc::kOk);
    EXPECT_EQ(CodeOf(InSession(PutCommand("k", "v"), 100, client)), Errc::kOk);
  }
  EXPECT_EQ(CodeOf(InSession(PutCommand("k", "v"), 101, 1)), Errc::kSessionExpired);
  for (std::uint64_t client = 1; client <= 20; ++client) {
    EXPECT_EQ(CodeOf(PutOf(client, client)), client <= 18 ? Errc::kSessionExpired : Errc::kOk);
  }
  EXPECT_EQ(facts().last_version, 60U);
}

TEST_F(ImplicitSessionTest, ARefusalNamesAnIssueTimeThatIsAccepted) {
  Reopen({}, {.sessions = 1});
  const CommandResult early = DoAtLevel5(PutOf(1, time_ms() + kMinute + 1));
  EXPECT_EQ(early.code, Errc::kSessionExpired);
  EXPECT_EQ(CodeOf(PutOf(2, time_ms() + kMinute)), Errc::kOk);
  EXPECT_EQ(CodeOf(PutOf(3, early.version)), Errc::kOk);
  const CommandResult behind_the_evicted = DoAtLevel5(PutOf(4, time_ms()));
  EXPECT_EQ(behind_the_evicted.code, Errc::kSessionExpired);
  EXPECT_EQ(CodeOf(PutOf(5, behind_the_evicted.version)), Errc::kOk);
}

TEST_F(ImplicitSessionTest, IssueTimesFollowACorrectedClock) {
  const WallMs wall_ms = time_ms() + 60 * kMinute;
  EXPECT_EQ(DoAtLevel5(PutOf(1, wall_ms), -3'600'000).code, Errc::kOk);
  EXPECT_EQ(DoAtLevel5(PutOf(2, 0)).version, wall_ms);
}

TEST_F(ImplicitSessionTest, CannotReadOrReleaseTheResultOfANativeSession) {
  const std::uint64_t opened = Do(OpenCommand(7)).version;
  Do(InSession(PutCommand("k", "v"), 7, 1));
  EXPECT_EQ(CodeOf(PutOf(7, opened, 1)), Errc::kSessionExpired);
  EXPECT_EQ(CodeOf(PutOf(7, opened, 2)), Errc::kSessionExpired);
  EXPECT_TRUE(Do(InSession(PutCommand("k", "v"), 7, 1)).created);
}

TEST_F(ImplicitSessionTest, IsUnknownInASlotOfAnEarlierLevel) {
  EXPECT_EQ(Encode(Do(PutOf(7, time_ms()))), Encode(Do(InSession(PutCommand("k", "v"), 8, 1))));
  EXPECT_EQ(facts().sessions, 0U);
}

TEST_F(ImplicitSessionTest, TheAlarmCountsTenMinutesOfSessions) {
  DoAtLevel5(PutOf(7, time_ms()));
  EXPECT_EQ(machine().sessions().RecentPart(1000, time_ms() + 10 * kMinute), 1000U);
  EXPECT_EQ(machine().sessions().RecentPart(1000, time_ms() + 50 * kMinute), 200U);
}

class SpilledSessionTest : public ImplicitSessionTest {
 protected:
  SpilledSessionTest() { Reopen({}, {.sessions = 2}); }
  CommandResult Send(const Command& command) { return ApplyAtLevel6({command}).at(0); }
  void EvictAll() {
    for (int i = 0; i < 2; ++i) Send(OpenCommand(++last_client_));
  }

 private:
  std::uint64_t last_client_ = 100;
};

TEST_F(SpilledSessionTest, ARepeatGetsItsResultForAnHourAfterASplitAndARestart) {
  EnterLevel4(6);
  const CommandResult first = Send(PutOf(7, 5, 2));
  EvictAll();
  ASSERT_EQ(RowsWith("r"), 0U);
  PassTime(60 * kMinute);
  Split();
  Reopen();
  EXPECT_EQ(Encode(DoAtLevel5(PutOf(7, 5, 2))), Encode(first));
  EXPECT_EQ(Send(PutOf(7, 5, 1)).code, Errc::kSessionExpired) << "it was acknowledged";
  EXPECT_EQ(facts().last_version, 1U);
  EXPECT_EQ(RowsWith("i") + RowsWith("x") + machine().Usage().answer_bytes, 0U);
}

TEST_F(SpilledSessionTest, AWriteThatNeverArrivedStillRuns) {
  Send(PutOf(7, time_ms()));
  EvictAll();
  EXPECT_EQ(Send(PutOf(7, time_ms(), 2)).version, 2U);
  EXPECT_EQ(Send(PutOf(8, time_ms() - 1)).version, 3U);
}

TEST_F(SpilledSessionTest, ItNeverRunsAgainAroundItsExpiry) {
  for (std::uint64_t minutes = 69; minutes <= 72; ++minutes) {
    const Command put = PutOf(minutes, time_ms() + kMinute);
    const std::uint64_t version = Send(put).version;
    EvictAll();
    PassTime(minutes * kMinute);
    EXPECT_EQ(Send(put).code, minutes < 71 ? Errc::kOk : Errc::kSessionExpired);
    EXPECT_EQ(facts().last_version, version);
  }
}

TEST_F(SpilledSessionTest, ACommandThatWasRefusedStaysRefused) {
  EXPECT_EQ(ApplyAtLevel6({PutOf(9, 5), PutOf(8, 5), PutOf(7, 5)}).at(2).code,
            Errc::kSessionExpired);
  EXPECT_EQ(Send(PutOf(7, 5)).code, Errc::kSessionExpired);
}

TEST_F(SpilledSessionTest, ItLeavesMostOfTheRoomToIdempotencyKeys) {
  Reopen({}, {.sessions = 2, .idempotency = {.bytes = 4000}});
  for (std::uint64_t client = 1; client <= 30; ++client) Send(PutOf(client, client));
  EXPECT_LT(machine().Usage().answer_bytes, 1200U);
  EXPECT_EQ(Send(PutOf(20, 20)).code, Errc::kSessionExpired);
  EXPECT_EQ(Send(PutOf(1, 1)).version, 1U);
}

}  // namespace
}  // namespace decree::store

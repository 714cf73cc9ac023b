// Commands with an idempotency key at the key-value machine, then the limits, small enough to
// reach.
#include "kv/state/idempotency.h"

#include <gtest/gtest.h>

#include "kv/engine/pending_rows.h"
#include "tests/store/machine_fixture.h"

namespace decree::store {
namespace {

constexpr WallMs kHour = 60 * 60 * 1000;

Command Once(std::uint64_t name, Command command, std::uint64_t asked = 1) {
  command.once = OnceToken{name, name, asked};
  return command;
}

class IdempotencyTest : public testing::Test, protected MachineOnDisk {};

TEST_F(IdempotencyTest, ARepeatGetsTheFirstAnswerAndDoesNotRun) {
  const CommandResult first = Do(Once(7, PutCommand("k", "one", 5'000)));
  EXPECT_TRUE(first.created);
  Do(PutCommand("k", "two"));
  Do(OpenCommand(3));
  Reopen();
  const CommandResult again = Do(InSession(Once(7, PutCommand("k", "one", 5'000)), 3, 1));
  EXPECT_EQ(Encode(again), Encode(first)) << "version, created and expiry are those of then";
  EXPECT_EQ(Read("k")->value, "two");
  EXPECT_EQ(facts().last_version, first.version + 1);
}

TEST_F(IdempotencyTest, FromWireARepeatRenewsAClaim) {
  const auto claim_after = [this](WallMs pause, std::uint64_t name, std::uint64_t asked) {
    time_ms() += pause;
    return Do(Once(name, {.kind = CommandKind::kClaim, .key = "k"}, asked)).code;
  };
  claim_after(0, 7, 1);
  claim_after(kHour * 3 / 4, 7, 1);
  EXPECT_EQ(claim_after(kHour / 2, 7, 2), Errc::kOk) << "older replicas would not renew it";
  consensus::ChosenDecree level_3 = BatchDecree(facts().applied.Next(), time_ms(), {});
  level_3.decree.payload = std::make_shared<const std::string>(
      EncodePayload(PayloadHeader{.hashed = true}, CommandBatch{time_ms(), {}}));
  ASSERT_TRUE(machine().Apply({level_3}));
  claim_after(0, 8, 1);
  claim_after(kHour * 3 / 4, 8, 1);
  EXPECT_EQ(claim_after(kHour / 2, 8, 2), Errc::kImpossible);
  EXPECT_EQ(claim_after(kHour / 2, 8, 2), Errc::kOk);
}

TEST_F(IdempotencyTest, TwoInOneSlotRunOnce) {
  const auto results = Apply({Once(7, PutCommand("k", "v")), Once(7, PutCommand("k", "v"))});
  EXPECT_EQ(Encode(results[0]), Encode(results[1]));
  EXPECT_EQ(facts().last_version, results[0].version);
}

TEST_F(IdempotencyTest, AFalseConditionIsAnAnswerToo) {
  const Command conditional = Once(7, When(PutCommand("k", "v"), {ConditionKind::kPresent, 0, {}}));
  EXPECT_EQ(Do(conditional).code, Errc::kPreconditionFailed);
  Do(PutCommand("k", "there now"));
  EXPECT_EQ(Do(conditional).code, Errc::kPreconditionFailed);
  EXPECT_EQ(Read("k")->value, "there now");
}

TEST_F(IdempotencyTest, AnotherRequestUnderTheKeyIsRefused) {
  Do(Once(7, PutCommand("k", "v"), 1));
  EXPECT_EQ(Do(Once(7, PutCommand("k", "w"), 2)).code, Errc::kImpossible);
  EXPECT_EQ(Read("k")->value, "v");
  EXPECT_EQ(Do(Once(8, PutCommand("k", "w"), 2)).code, Errc::kOk) << "another key is free";
}

TEST_F(IdempotencyTest, AClaimIsRememberedAndDoesNothing) {
  Command claim;
  claim.kind = CommandKind::kClaim;
  const std::uint64_t version = facts().last_version;
  EXPECT_EQ(Do(Once(7, claim, 1)).code, Errc::kOk);
  EXPECT_EQ(Do(Once(7, claim, 1)).code, Errc::kOk);
  EXPECT_EQ(Do(Once(7, claim, 2)).code, Errc::kImpossible);
  EXPECT_EQ(facts().last_version, version);
}

TEST_F(IdempotencyTest, AfterAnHourOfReplicatedTimeTheKeyIsNewAndNothingIsLeft) {
  const std::uint64_t first = Do(Once(7, PutCommand("k", "v"))).version;
  time_ms() += kHour - 1;
  EXPECT_EQ(Do(Once(7, PutCommand("k", "v"))).version, first);
  time_ms() += 1;
  EXPECT_EQ(Do(Once(7, PutCommand("k", "v"))).version, first + 1);
  EXPECT_EQ(RowsWith("i"), 1u);
  EXPECT_EQ(RowsWith("x"), 1u);
  PassTime(kHour);
  EXPECT_EQ(RowsWith("i") + RowsWith("x") + RowsWith("monce"), 0u);
}

TEST_F(IdempotencyTest, ACommandWithoutAKeyCostsAByteInTheLogAndNoRow) {
  Command with = PutCommand("k", "v");
  const std::size_t without = Encode(with).size();
  with.once = OnceToken{1, 2, 3};
  EXPECT_EQ(Encode(with).size(), without + 3) << "an absent one is the byte 0";
  Do(PutCommand("k", "v"));
  EXPECT_EQ(RowsWith("i") + RowsWith("x") + RowsWith("monce"), 0u);
}

// One replica writes its rows after each slot, another one after many.
TEST_F(IdempotencyTest, RowsAreTheSameHoweverSlotsAreTakenTogether) {
  MachineOnDisk other;
  std::vector<consensus::ChosenDecree> decrees;
  const auto add = [&](WallMs time_ms, std::vector<Command> commands) {
    decrees.push_back(BatchDecree(Slot{decrees.size() + 1}, time_ms, std::move(commands)));
    ASSERT_TRUE(machine().Apply({decrees.back()}));
  };
  add(5, {Once(1, PutCommand("a", "1")), Once(2, PutCommand("b", "1"))});
  add(6, {Once(1, PutCommand("a", "1"))});
  add(6 + kHour, {});
  ASSERT_TRUE(other.machine().Apply(decrees));
  EXPECT_EQ(Digest(), other.Digest());
}

class IdempotencyTableTest : public testing::Test {
 protected:
  static IdempotencyLimits SmallLimits() {
    IdempotencyLimits limits;
    limits.bytes = 250;
    limits.kept_ms = 1'000;
    limits.purged_per_slot = 2;
    return limits;
  }
  // kOk: it ran, or had run.
  Errc Do(std::uint64_t name) {
    const OnceToken token{name, 0, 1};
    const auto known = table_.Admit(token, now_, rows_).value();
    if (known) return known->code;
    table_.Remember(token, {}, now_, rows_);
    return Errc::kOk;
  }
  std::size_t Left() {
    std::size_t count = 0;
    EXPECT_TRUE(rows_.Visit("i", [&count](std::string_view, std::string_view) { return ++count; }));
    return count;
  }

  MemDisk disk_{MemDiskOptions{}};
  std::unique_ptr<Engine> engine_ = disk_.OpenRows({ShardId{0}, ReplicaId{1}}).value();
  IdempotencyTable table_{SmallLimits()};
  WallMs now_ = 1;
  PendingRows pending_{*engine_};
  RowWriter rows_{pending_};
};

TEST_F(IdempotencyTableTest, AtTheLimitNewKeysAreTurnedAwayAndNoneIsForgotten) {
  std::uint64_t kept = 0;
  while (Do(kept + 1) == Errc::kOk) ++kept;
  ASSERT_GT(kept, 1u);
  EXPECT_EQ(Do(kept + 1), Errc::kBusy);
  for (std::uint64_t name = 1; name <= kept; ++name) EXPECT_EQ(Do(name), Errc::kOk) << name;
  EXPECT_EQ(Left(), kept);
  now_ += 1'000;
  ASSERT_TRUE(table_.Purge(now_, rows_));
  EXPECT_EQ(Do(kept + 1), Errc::kOk) << "there is room again";
}

TEST_F(IdempotencyTableTest, PurgingIsBoundedButWhatIsOverIsUnknownAtOnce) {
  for (std::uint64_t name = 1; name <= 3; ++name) ASSERT_EQ(Do(name), Errc::kOk);
  now_ += 1'000;
  ASSERT_TRUE(table_.Purge(now_, rows_));
  EXPECT_EQ(Left(), 1u);
  EXPECT_FALSE(table_.Admit({3, 0, 2}, now_, rows_)->has_value());
  EXPECT_EQ(table_.bytes(), 0u);
}

TEST_F(IdempotencyTableTest, DamagedRowsAreCorruption) {
  rows_.Put(OnceKey({1, 0, 1}), "\xff");
  EXPECT_EQ(table_.Admit({1, 0, 1}, now_, rows_).error(), Errc::kCorruption);
  ASSERT_EQ(Do(2), Errc::kOk);
  rows_.Put("xshort", "\x01");
  now_ += 1'000;
  EXPECT_EQ(table_.Purge(now_, rows_).error(), Errc::kCorruption);
}

}  // namespace
}  // namespace decree::store

// What the header of a format level 2 payload does to apply: hints and the purge limit.
#include <gtest/gtest.h>

#include "tests/store/machine_fixture.h"

namespace decree::store {
namespace {

class PayloadHeaderTest : public testing::Test {
 protected:
  consensus::ChosenDecree Next(const PayloadHeader& header, std::vector<Command> commands) {
    consensus::ChosenDecree chosen = BatchDecree(rows_.facts().applied.Next(), 0, {});
    chosen.decree.payload = std::make_shared<const std::string>(
        EncodePayload(header, {rows_.time_ms(), std::move(commands)}));
    return chosen;
  }
  std::vector<CommandResult> Apply(const PayloadHeader& header, std::vector<Command> commands) {
    return rows_.machine().Apply({Next(header, std::move(commands))}).value().front().results;
  }
  // It says that the key is absent.
  static PayloadHeader AbsentAsOf(Slot slot) { return {0, slot, {RowHead{}}}; }

  MachineOnDisk rows_;
};

TEST_F(PayloadHeaderTest, AHintIsUsedInPlaceOfTheStoredRow) {
  const PayloadHeader header{0, Slot{}, {RowHead{}, RowHead{true, 7, 0, 1}}};
  const Command absent = When(PutCommand("b", "1"), {ConditionKind::kAbsent});
  const auto results = Apply(header, {MarkCommand(), PutCommand("a", "1"), absent});
  EXPECT_TRUE(results[1].created);
  EXPECT_EQ(results[2].version, 7u) << "only the hint knows this version";
}

TEST_F(PayloadHeaderTest, AChangeAfterTheHintWinsHoweverManyKeysFollowIt) {
  Apply(AbsentAsOf(Slot{}), {PutCommand("k", "1")});
  for (int slot = 0; slot < 4; ++slot) {
    std::vector<Command> others(1000);
    for (int i = 0; i < 1000; ++i) others[i] = PutCommand(std::to_string(slot * 1000 + i), "v");
    Apply({}, others);
  }
  const auto last = Next(AbsentAsOf(Slot{}), {PutCommand("k", "2")});
  EXPECT_TRUE(rows_.machine().Prefetch(last).keys.empty());
  EXPECT_FALSE(rows_.machine().Apply({last}).value().front().results.front().created);
  EXPECT_EQ(rows_.facts().keys, 4001u);
}

TEST_F(PayloadHeaderTest, AHintFromBeforeARestartOrASleepIsNotUsed) {
  rows_.Do(PutCommand("a", "1"));
  rows_.Reopen();
  EXPECT_FALSE(Apply(AbsentAsOf(Slot{}), {PutCommand("a", "2")}).front().created);
  const Slot before = rows_.facts().applied;
  rows_.Do(PutCommand("b", "1"));
  rows_.machine().Rest();
  EXPECT_FALSE(Apply(AbsentAsOf(before), {PutCommand("b", "2")}).front().created);
}

TEST_F(PayloadHeaderTest, DroppingTheHintsKeepsTheRest) {
  const CommandBatch batch{5, {PutCommand("a", "1")}};
  const std::string stripped = WithoutHints(EncodePayload({9, Slot{3}, {RowHead{}}}, batch));
  EXPECT_EQ(stripped, EncodePayload({9, Slot{3}, {}}, batch));
  EXPECT_EQ(Encode(**DecodePayload(stripped)), Encode(batch));
  EXPECT_EQ(WithoutHints(EncodePayload(batch)), EncodePayload(batch));
}

TEST_F(PayloadHeaderTest, ThePurgeLimitDelaysRemovalButNotExpiry) {
  for (const char* key : {"a", "b", "c"}) rows_.Do(PutCommand(key, "1", 10));
  rows_.time_ms() += 10;
  Apply({0, rows_.facts().applied, {}}, {});
  EXPECT_FALSE(rows_.Has("a"));
  EXPECT_EQ(rows_.facts().keys, 3u);
  Apply({2, rows_.facts().applied, {}}, {});
  EXPECT_EQ(rows_.facts().keys, 1u);
  EXPECT_TRUE(rows_.machine().HasExpiredKeys(rows_.time_ms()));
}

}  // namespace
}  // namespace decree::store

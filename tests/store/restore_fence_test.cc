// How a shard refuses the writes of a restore that was replaced or has ended.
#include <gtest/gtest.h>

#include "kv/api/restore.h"
#include "tests/store/machine_fixture.h"

namespace decree::store {
namespace {

class RestoreFenceTest : public testing::Test, protected MachineOnDisk {
 protected:
  static constexpr std::uint64_t kAttempt = kFirstRestoreAttempt + 10;

  static Command Skip(std::uint64_t attempt) {
    return {.kind = CommandKind::kSkip, .value = Encode(attempt)};
  }
  static Command Put(std::uint64_t attempt) {
    return When(PutCommand("k", "v"), RestoreCondition(attempt));
  }
  static Command Batch(std::uint64_t attempt) {
    return {.kind = CommandKind::kBatch,
            .condition = RestoreCondition(attempt),
            .ops = {{.key = "k"}, {.key = "l"}}};
  }
  std::vector<Errc> Codes(std::vector<Command> commands) {
    std::vector<Errc> codes;
    const PayloadHeader header{.level_5 = true, .level_6 = true, .level_8 = true};
    for (const CommandResult& result : ApplyWith(header, std::move(commands))) {
      codes.push_back(result.code);
    }
    return codes;
  }
};

TEST_F(RestoreFenceTest, AnAttemptWritesUntilALaterNumberSkips) {
  using enum Errc;
  EXPECT_EQ(Codes({Skip(kAttempt), Put(kAttempt), Batch(kAttempt), Skip(kAttempt + 1),
                   DeleteCommand("k"), Put(kAttempt), Batch(kAttempt)}),
            (std::vector{kOk, kOk, kOk, kOk, kOk, kImpossible, kImpossible}));
  EXPECT_FALSE(Has("k"));
  EXPECT_EQ(Codes({PutCommand("k", "v"), Put(kAttempt + 2)}), (std::vector{kOk, kOk}));
}

TEST_F(RestoreFenceTest, ALateSkipDoesNotLowerTheFence) {
  Codes({Skip(kAttempt + 1)});
  EXPECT_EQ(Codes({Skip(kAttempt), Put(kAttempt)}),
            (std::vector{Errc::kImpossible, Errc::kImpossible}));
}

TEST_F(RestoreFenceTest, TheFenceSurvivesARestartAndASplit) {
  Codes({Skip(kAttempt + 1)});
  Split();
  Reopen();
  EXPECT_EQ(Codes({Put(kAttempt)}), std::vector{Errc::kImpossible});
}

TEST_F(RestoreFenceTest, ASlotOfAnEarlierLevelKnowsNoFence) {
  ApplyAtLevel6({Skip(kAttempt + 1)});
  EXPECT_EQ(Codes({Put(kAttempt)}), std::vector{Errc::kOk});
}

}  // namespace
}  // namespace decree::store

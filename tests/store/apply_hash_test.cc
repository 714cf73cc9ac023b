#include "kv/state/apply_hash.h"

#include <gtest/gtest.h>

#include <set>

#include "tests/store/machine_fixture.h"

namespace decree::store {
namespace {

consensus::ChosenDecree HeaderDecree(std::uint64_t slot, bool hashed,
                                     std::vector<Command> commands) {
  consensus::ChosenDecree chosen = BatchDecree(Slot{slot}, 0, {});
  const PayloadHeader header{.purge_limit = 8, .hashed = hashed};
  chosen.decree.payload = std::make_shared<const std::string>(
      EncodePayload(header, {1'000 * slot, std::move(commands)}));
  return chosen;
}

Command HashMarkCommand() {
  Command mark = MarkCommand();
  mark.value = kHashMark;
  return mark;
}

// An upgrade: level 3 begins at slot 3, and the leader of slot 5 has not heard of it.
std::vector<consensus::ChosenDecree> UpgradedLog(const std::string& value_of_slot_5 = "5") {
  return {HeaderDecree(1, false, {OpenCommand(7), WatchCommand()}),
          HeaderDecree(2, false, {InSession(PutCommand("a", "2", 1'500), 7, 1)}),
          HeaderDecree(3, true, {InSession(PutCommand("b", "3"), 7, 2, 2)}),
          HeaderDecree(4, true, {InSession(DeleteCommand("b"), 7, 3, 3)}),
          HeaderDecree(5, false, {PutCommand("c", value_of_slot_5)}),
          HeaderDecree(6, true, {PutCommand("c", "6"), HashMarkCommand()})};
}

std::optional<std::string> AnswerToLastSlot(MachineOnDisk& replica,
                                            const std::vector<consensus::ChosenDecree>& log) {
  EXPECT_TRUE(replica.machine().Apply(log));
  return HashForMark(log.back().decree, replica.facts());
}

TEST(ApplyHashTest, TellsKeysValuesDeletesAndOrderApart) {
  const std::vector<RowBatch> batches = {{},
                                         {{"a", "b"}},
                                         {{"a", "c"}},
                                         {{"b", "a"}},
                                         {{"ab", ""}},
                                         {{"ab", std::nullopt}},
                                         {{"a", "b"}, {"a", "c"}},
                                         {{"a", "c"}, {"a", "b"}}};
  std::set<std::uint64_t> hashes;
  for (const RowBatch& batch : batches) hashes.insert(ExtendApplyHash(1, ChangesOf(batch)));
  EXPECT_EQ(hashes.size(), batches.size());
}

TEST(ApplyHashTest, DoesNotDependOnRunsOrRestarts) {
  const auto log = UpgradedLog();
  MachineOnDisk whole;
  ASSERT_TRUE(AnswerToLastSlot(whole, log));
  for (unsigned cuts = 1; cuts < 1u << log.size(); ++cuts) {
    MachineOnDisk replica;
    std::vector<consensus::ChosenDecree> run;
    for (std::size_t i = 0; i < log.size(); ++i) {
      run.push_back(log[i]);
      if ((cuts >> i & 1) == 0 && i + 1 < log.size()) continue;
      ASSERT_TRUE(replica.machine().Apply(std::exchange(run, {})));
      if (cuts >> (log.size() - 1) != 0) replica.Reopen();
    }
    EXPECT_EQ(replica.facts().apply_hash, whole.facts().apply_hash) << cuts;
    EXPECT_EQ(replica.Digest(), whole.Digest()) << cuts;
  }
}

TEST(ApplyHashTest, RemembersAWrongWriteOfAnySlotAfterItBegan) {
  MachineOnDisk right;
  MachineOnDisk wrong;
  EXPECT_NE(AnswerToLastSlot(right, UpgradedLog()), AnswerToLastSlot(wrong, UpgradedLog("x")));
}

TEST(ApplyHashTest, BelowLevel3ThereIsNoRowAndAMarkGetsTheDigest) {
  MachineOnDisk replica;
  EXPECT_FALSE(AnswerToLastSlot(replica, {HeaderDecree(1, false, {PutCommand("a", "1")}),
                                          HeaderDecree(2, false, {HashMarkCommand()})}));
  EXPECT_EQ(replica.RowsWith("mhash"), 0u);
}

TEST(ApplyHashTest, AMarkOfACheckInTheSameSlotGetsTheDigest) {
  MachineOnDisk replica;
  const auto both = HeaderDecree(1, true, {HashMarkCommand(), MarkCommand()});
  EXPECT_FALSE(AnswerToLastSlot(replica, {both}));
  EXPECT_TRUE(AnswerToLastSlot(replica, {HeaderDecree(2, true, {HashMarkCommand()})}));
}

TEST(ApplyHashTest, CountersRevealADifferenceFromBeforeTheUpgrade) {
  const auto answer = [](const std::string& old_value) {
    MachineOnDisk replica;
    return AnswerToLastSlot(replica, {HeaderDecree(1, false, {PutCommand("a", old_value)}),
                                      HeaderDecree(2, true, {HashMarkCommand()})});
  };
  EXPECT_NE(answer("short"), answer("much longer"));
}

TEST(ApplyHashTest, UnsafeRecoveryKeepsTheFormatOfAVote) {
  const auto vote = HeaderDecree(1, true, {PutCommand("a", "1")});
  EXPECT_TRUE(DecodePayloadHeader(WithoutHints(*vote.decree.payload)).value().hashed);
}

}  // namespace
}  // namespace decree::store

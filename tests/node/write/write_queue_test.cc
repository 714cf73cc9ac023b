#include "server/node/write/write_queue.h"

#include <gtest/gtest.h>

#include "kv/api/limits.h"
#include "kv/api/payload.h"

namespace decree::node {
namespace {

Command Put(std::string key, std::size_t bytes = 1) {
  Command command;
  command.key = std::move(key);
  command.value.assign(bytes, 'v');
  return command;
}

constexpr Instant kThen{7};

struct Replies {
  std::vector<RpcResponse> answers;
  PendingWrite For(const Command& command, Instant arrived = kThen) {
    return {EncodedCommand(command),
            {[this](RpcResponse response) { answers.push_back(std::move(response)); }, arrived}};
  }
};

store::AppliedSlot Applied(Slot slot, std::size_t results) {
  store::AppliedSlot applied{slot, {}, false};
  for (std::size_t i = 0; i < results; ++i) {
    applied.results.push_back({Errc::kOk, i + 1, true, 0, {}});
  }
  return applied;
}

TEST(WriteQueueTest, AnswersEachWriteOfABatchInOrder) {
  WriteQueue queue;
  Replies replies;
  queue.Push(replies.For(Put("a")));
  queue.Push(replies.For(Put("b")));
  EXPECT_EQ(queue.NextBatch().commands, 2u);
  const Blob payload = std::make_shared<const std::string>("batch");
  queue.Opened(2, Slot{5}, payload, kThen);
  queue.Settle(Slot{5}, payload, Applied(Slot{5}, 2), RpcResponse{});
  ASSERT_EQ(replies.answers.size(), 2u);
  EXPECT_EQ(Decode<CommandResult>(replies.answers[0].body)->version, 1u);
  EXPECT_EQ(Decode<CommandResult>(replies.answers[1].body)->version, 2u);
}

TEST(WriteQueueTest, AnotherValueInOurSlotLeavesTheOutcomeUnknown) {
  WriteQueue queue;
  Replies replies;
  queue.Push(replies.For(Put("a")));
  queue.Opened(1, Slot{5}, std::make_shared<const std::string>("ours"), kThen);
  queue.Settle(Slot{5}, std::make_shared<const std::string>("theirs"), Applied(Slot{5}, 1),
               RpcResponse{});
  ASSERT_EQ(replies.answers.size(), 1u);
  EXPECT_EQ(replies.answers[0].code, Errc::kOutcomeUnknown);
}

TEST(WriteQueueTest, KnowsHowLongABatchHasBeenUnderWay) {
  WriteQueue queue;
  Replies replies;
  queue.Push(replies.For(Put("a"), Instant{10}));
  queue.Push(replies.For(Put("b"), Instant{20}));
  queue.Opened(2, Slot{5}, nullptr, Instant{30});
  const auto steps = queue.StepsOf(Slot{5});
  ASSERT_TRUE(steps);
  EXPECT_EQ(steps->writes, 2u);
  EXPECT_EQ(steps->arrived, Instant{10});
  EXPECT_EQ(steps->proposed, Instant{30});
  EXPECT_FALSE(queue.StepsOf(Slot{4}));
  EXPECT_EQ(queue.NextBatch().commands, 0u);
  queue.Opened(0, Slot{6}, nullptr, Instant{90});
  EXPECT_FALSE(queue.StepsOf(Slot{6})) << "nobody waits for an expiry";
}

TEST(WriteQueueTest, TellsHowFarTheFirstOfThoseCameThatFail) {
  WriteQueue queue;
  Replies replies;
  for (const std::int64_t at : {10, 20, 30}) {
    queue.Push(replies.For(Put("a"), Instant{at}));
    queue.Push(replies.For(Put("b"), Instant{at + 1}));
    if (at == 30) break;  // those wait
    queue.Opened(2, Slot{5}, nullptr, Instant{at + 5});
  }
  const WriteSteps open = queue.FailOpen({});
  EXPECT_EQ(open.writes, 4u);
  EXPECT_EQ(open.arrived, Instant{10});
  EXPECT_EQ(open.proposed, Instant{15});
  const WriteSteps waiting = queue.FailWaiting({});
  EXPECT_EQ(waiting.writes, 2u);
  EXPECT_EQ(waiting.arrived, Instant{30});
  EXPECT_EQ(waiting.proposed, Instant{});
  EXPECT_EQ(replies.answers.size(), 6u);
  EXPECT_EQ(queue.FailOpen({}).writes + queue.FailWaiting({}).writes, 0u);
}

TEST(WriteQueueTest, RefusedBatchKeepsItsPlaceInLine) {
  WriteQueue queue;
  Replies replies;
  queue.Push(replies.For(Put("a")));
  queue.Push(replies.For(Put("b")));
  EXPECT_EQ(queue.NextBatch().commands, 2u);
  queue.Push(replies.For(Put("c")));
  ASSERT_EQ(queue.NextBatch().commands, 3u);
  EXPECT_EQ(queue.At(0)->key, "a");
  EXPECT_EQ(queue.At(2)->key, "c");
}

TEST(WriteQueueTest, BoundsABatchByBytes) {
  WriteQueue queue;
  Replies replies;
  for (int i = 0; i < 4; ++i) queue.Push(replies.For(Put("k", 400'000)));
  EXPECT_EQ(queue.NextBatch().commands, 2u);
}

// What a condition compares with travels through the log like the value.
TEST(WriteQueueTest, CountsTheExpectedValueOfACas) {
  WriteQueue queue;
  Replies replies;
  const auto cas = [] {
    Command command = Put("k");
    command.condition = {ConditionKind::kValueIs, 0, std::string(kMaxValueBytes, 'e')};
    return command;
  };
  queue.Push(replies.For(cas()));
  queue.Push(replies.For(cas()));
  EXPECT_EQ(queue.NextBatch().commands, 1u);
}

TEST(WriteQueueTest, NoBatchIsLargerThanItsBoundOrItsOnlyCommand) {
  const std::size_t sizes[] = {0, 1, 1000, 100'000, 500'000, kMaxValueBytes};
  WriteQueue queue;
  Replies replies;
  for (int i = 0; i < 60; ++i) {
    Command command = Put(std::string(kMaxKeyBytes, 'k'), sizes[i % 6]);
    command.condition.value.assign(sizes[i / 6 % 6], 'e');
    command.session = {UINT64_MAX, UINT64_MAX, UINT64_MAX, UINT64_MAX};
    command.condition.version = command.ttl_ms = UINT64_MAX;
    ASSERT_LE(Encode(command).size(), SizeBound(command));
    ASSERT_LE(SizeBound(command), kMaxCommandBytes);
    queue.Push(replies.For(command));
  }
  while (queue.HasWaiting()) {
    const auto [commands, bytes] = queue.NextBatch();
    std::string payload = BeginPayload(std::nullopt, UINT64_MAX, commands, bytes);
    for (std::size_t i = 0; i < commands; ++i) payload += queue.At(i).bytes();
    EXPECT_EQ((*DecodePayload(payload))->commands.size(), commands);
    const std::size_t most = commands == 1 ? kMaxCommandBytes : WriteQueue::kMaxBatchBytes;
    EXPECT_LE(payload.size(), most + 16);
    queue.Opened(commands, Slot{1}, nullptr, kThen);
  }
}

TEST(WriteQueueTest, RefusesAllThatWaitsAndLosesNothing) {
  WriteQueue queue;
  Replies replies;
  for (int i = 0; i < 3; ++i) queue.Push(replies.For(Put("k", 1'000'000)));
  queue.FailWaiting({.code = Errc::kNotLeader});
  EXPECT_EQ(replies.answers.size(), 3U);
  EXPECT_EQ(queue.NextBatchBytes(), 0U);
}

TEST(WriteQueueTest, LostLeadershipLeavesOpenBatchesUnknown) {
  WriteQueue queue;
  Replies replies;
  queue.Push(replies.For(Put("a")));
  queue.Opened(1, Slot{5}, nullptr, kThen);
  RpcResponse unknown;
  unknown.code = Errc::kOutcomeUnknown;
  queue.FailOpen(unknown);
  ASSERT_EQ(replies.answers.size(), 1u);
  EXPECT_EQ(replies.answers[0].code, Errc::kOutcomeUnknown);
}

}  // namespace
}  // namespace decree::node

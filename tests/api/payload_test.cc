#include "kv/api/payload.h"

#include <gtest/gtest.h>

namespace decree {
namespace {

Command Full() {
  Command command;
  command.session = {1, 300, 299, 7};
  command.key = "key";
  command.value = "value";
  command.condition = {ConditionKind::kValueIs, 500, "old"};
  command.ttl_ms = 77;
  command.once = OnceToken{UINT64_MAX, 5, 300};
  return command;
}

Command Batch() {
  Command command;
  command.kind = CommandKind::kBatch;
  command.ops = {{BatchOpKind::kPut, "a", "value", {ConditionKind::kVersionIs, 300, {}}, 500},
                 {BatchOpKind::kCheck, "b", {}, {ConditionKind::kValueIs, 0, "old"}, 0}};
  return command;
}

Command Mark() {
  Command command;
  command.kind = CommandKind::kMark;
  return command;
}

TEST(PayloadTest, BeginsWithItsFormatAndComesBack) {
  const CommandBatch batch{5, {Full(), Batch(), Mark()}};
  const std::string payload = EncodePayload(batch);
  EXPECT_EQ(payload.front(), kPlainPayloadFormat);
  const auto back = DecodePayload(payload);
  ASSERT_TRUE(back && *back);
  EXPECT_EQ(Encode(**back), Encode(batch));
}

TEST(PayloadTest, WhatIsNoBatchIsNoneButAnotherFormatIsAnError) {
  const std::string payload = EncodePayload({5, {Full(), Batch()}});
  for (std::size_t size = 0; size < payload.size(); ++size) {
    const auto cut = DecodePayload(std::string_view(payload).substr(0, size));
    ASSERT_TRUE(cut) << size;
    EXPECT_FALSE(*cut) << size;
  }
  EXPECT_FALSE(*DecodePayload(payload + "x"));
  for (const int format : {0, kPayloadFormat + 1, 255}) {
    std::string other = payload;
    other.front() = static_cast<char>(format);
    const auto refused = DecodePayload(other);
    ASSERT_FALSE(refused) << format;
    EXPECT_EQ(refused.error(), Errc::kImpossible);
    EXPECT_FALSE(PayloadHolds(other, CommandKind::kPut));
  }
}

TEST(PayloadTest, FindsACommandPastEveryFieldOfTheOthers) {
  Command full = Full();
  EXPECT_TRUE(PayloadHolds(EncodePayload({5, {full, Batch(), Mark(), full}}), CommandKind::kMark));
  full.key = std::string(3, '\3');  // the number of kMark, in a place that is no kind
  EXPECT_FALSE(PayloadHolds(EncodePayload({5, {full, Batch()}}), CommandKind::kMark));
  EXPECT_FALSE(PayloadHolds("", CommandKind::kPut));
  EXPECT_FALSE(PayloadHolds(EncodePayload({5, {Mark()}}) + "x", CommandKind::kMark));
}

TEST(PayloadTest, VisitsTheKeysOfWritesAndBatches) {
  CommandBatch batch;
  batch.commands = {{.kind = CommandKind::kPut, .key = "a", .value = "1", .once = OnceToken{1, 2}},
                    {.kind = CommandKind::kOpenSession},
                    {.kind = CommandKind::kBatch,
                     .ops = {{BatchOpKind::kCheck, "b"}, {BatchOpKind::kPut, "c", "2"}}},
                    {.kind = CommandKind::kDelete, .key = "d"}};
  std::string keys;
  VisitPayloadKeys(EncodePayload(batch), [&](std::string_view key) { (keys += key) += ' '; });
  EXPECT_EQ(keys, "a b c d ");
}

}  // namespace
}  // namespace decree

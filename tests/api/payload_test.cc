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

Blob Shared(std::string payload) { return std::make_shared<const std::string>(std::move(payload)); }

bool PayloadHolds(std::string payload, CommandKind kind) {
  return DecodedPayload(Shared(std::move(payload))).Holds(kind);
}

TEST(PayloadTest, WhatIsNoBatchIsNoneButAnotherFormatIsAnError) {
  const std::string payload = EncodePayload({5, {Full(), Batch()}});
  for (std::size_t size = 0; size < payload.size(); ++size) {
    const auto cut = DecodePayload(std::string_view(payload).substr(0, size));
    ASSERT_TRUE(cut) << size;
    EXPECT_FALSE(*cut) << size;
    const DecodedPayload viewed(Shared(payload.substr(0, size)));
    EXPECT_TRUE(viewed.CheckFormat()) << size;
    EXPECT_EQ(viewed.batch(), nullptr) << size;
  }
  EXPECT_FALSE(*DecodePayload(payload + "x"));
  for (const int format : {0, kNewestPayloadFormat + 1, 255}) {
    std::string other = payload;
    other.front() = static_cast<char>(format);
    const auto refused = DecodePayload(other);
    ASSERT_FALSE(refused) << format;
    EXPECT_EQ(refused.error(), Errc::kImpossible);
    EXPECT_FALSE(PayloadHolds(other, CommandKind::kPut));
    EXPECT_EQ(DecodedPayload(Shared(other)).CheckFormat().error(), Errc::kImpossible);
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
  const DecodedPayload payload(Shared(EncodePayload(batch)));
  for (const CommandView& command : payload.batch()->commands) {
    VisitKeys(command, [&](const KeyAccess& access) { (keys += access.key) += ' '; });
  }
  EXPECT_EQ(keys, "a b c d ");
}

TEST(PayloadTest, ADecodedPayloadShowsNothingOfTheOneBefore) {
  const PayloadHeader hints{7, Slot{3}, {RowHead{true, 1, 2, 3}, std::nullopt}, 9};
  const std::string large = EncodePayload(hints, {5, {Full(), Batch(), Mark()}});
  const std::vector<Blob> payloads = {
      Shared(large),
      Shared(EncodePayload(PayloadHeader(), {6, {Mark()}})),
      Shared(EncodePayload({7, {Full()}})),
      Shared(large.substr(0, 5)),
      Shared(large.substr(0, large.size() - 1)),
      nullptr,
  };
  const auto expect_right = [](const DecodedPayload& decoded, const Blob& payload) {
    const auto batch = decoded.batch() ? std::optional(*decoded.batch()) : std::nullopt;
    EXPECT_EQ(Encode(batch), Encode(*DecodePayload(View(payload))));
    EXPECT_EQ(Encode(decoded.header()), Encode(DecodePayloadHeader(View(payload))));
  };
  for (const Blob& first : payloads) {
    for (const Blob& second : payloads) {
      expect_right(DecodedPayload(first), first);
      const DecodedPayload outer(second);
      expect_right(DecodedPayload(first), first);
      expect_right(outer, second);
    }
  }
}

}  // namespace
}  // namespace decree

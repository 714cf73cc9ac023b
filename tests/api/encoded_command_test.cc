#include "kv/api/encoded_command.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "kv/api/payload.h"

namespace decree {
namespace {

TEST(EncodedCommandTest, ACopyOfAShortCommandOutlivesItsOriginal) {
  std::optional<EncodedCommand> original(Command{.key = "k"});
  const EncodedCommand copy = *original;
  original.emplace(Command{.key = "x"});
  EXPECT_EQ(copy->key, "k");
  EXPECT_EQ(copy.bytes(), Encode(Command{.key = "k"}));
}

TEST(EncodedCommandTest, RefusesAnythingButExactlyOneCommand) {
  const std::string bytes = Encode(Command{.key = "k", .value = "v"});
  EXPECT_TRUE(EncodedCommand::Parse(bytes));
  EXPECT_FALSE(EncodedCommand::Parse(bytes + bytes));
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(EncodedCommand::Parse(bytes.substr(0, size))) << size;
  }
}

TEST(EncodedCommandTest, JoinedBytesEqualTheEncodedBatch) {
  const Command put{.key = "k", .value = std::string(5'000, 'v'), .once = OnceToken{1, 2, 3}};
  const Command batch{.kind = CommandKind::kBatch,
                      .ops = {{BatchOpKind::kCheck, "a", "", {ConditionKind::kValueIs, 0, "x"}}}};
  const PayloadHeader header{9, Slot{3}, {RowHead{}, std::nullopt}};
  const std::string commands = Encode(ViewOf(put)) + Encode(*EncodedCommand(batch));
  EXPECT_EQ(BeginPayload(header, 5, 2, 0) + commands, EncodePayload(header, {5, {put, batch}}));
  EXPECT_EQ(BeginPayload(std::nullopt, 5, 2, 0) + commands, EncodePayload({5, {put, batch}}));
}

}  // namespace
}  // namespace decree

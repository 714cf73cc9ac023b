#include "kv/base/token_entry.h"

#include <gtest/gtest.h>

#include <vector>

namespace decree {
namespace {

TokenHash SomeHash() {
  TokenHash hash{};
  for (std::size_t i = 0; i < hash.size(); ++i) hash[i] = static_cast<unsigned char>(17 * i);
  return hash;
}

TEST(TokenEntryTest, ALineSaysWhatWasMeant) {
  for (const std::string& prefix :
       {std::string("a/"), std::string("\0 ,%\xff", 5), std::string()}) {
    const TokenEntry entry{"app", {Role::kWrite, prefix}, SomeHash()};
    const auto read = ParseTokenLine(ToLine(entry));
    ASSERT_TRUE(read) << read.error().ToString();
    EXPECT_EQ(*read, entry);
  }
}

TEST(TokenEntryTest, RefusesOtherLinesAndRepeatsNoSecret) {
  const std::string hash = " sha256:" + std::string(64, 'a');
  const std::string secret = std::string(64, 'e');
  for (const std::string& line : std::vector<std::string>{
           "app", "app read", "app read" + hash + " more", "app root" + hash,
           "app read,prefix=" + hash, "app read,only=a" + hash, "app read,prefix=a,b" + hash,
           "app read,prefix=%4" + hash, "app admin,prefix=a" + hash, "app read " + secret,
           "app read sha256:" + secret.substr(1), "app read sha256:+" + secret.substr(1)}) {
    const auto read = ParseTokenLine(line);
    ASSERT_FALSE(read) << line;
    EXPECT_EQ(read.error(), Errc::kInvalidArgument) << line;
    EXPECT_EQ(read.error().detail().find(secret.substr(1)), std::string::npos) << line;
  }
}

TEST(TokenEntryTest, InputErrorsLeaveReplicatedDetailsUnchanged) {
  const auto expect = [](const TokenEntry& entry, const char* stored, const char* displayed) {
    ASSERT_FALSE(CheckToken(entry));
    ASSERT_FALSE(CheckTokenInput(entry));
    EXPECT_EQ(CheckToken(entry).error().detail(), stored);
    EXPECT_EQ(CheckTokenInput(entry).error().detail(), displayed);
  };
  expect({"app", {Role::kNone, ""}, {}}, "a role is read, write or admin",
         "the role must be read, write or admin");
  expect({"app", {Role::kAdmin, "a"}, {}}, "an admin is limited to no prefix",
         "an admin token cannot be limited to a prefix");
  expect({"app", {Role::kRead, "\xff"}, {}}, "a prefix is text of up to 1024 bytes",
         "the prefix must be UTF-8 text of at most 1024 bytes");
  EXPECT_FALSE(CheckTokenInput({"a b", {Role::kRead, ""}, {}}));
  EXPECT_TRUE(CheckTokenInput({"app", {Role::kRead, "a"}, {}}));
}

TEST(TokenEntryTest, WhatTheClusterKeepsFitsIntoPathsAndJson) {
  const auto fits = [](const std::string& name, Role role, const std::string& prefix) {
    return static_cast<bool>(CheckToken({name, {role, prefix}, SomeHash()}));
  };
  EXPECT_TRUE(fits("team-7.app_1", Role::kWrite, "app/ä"));
  EXPECT_TRUE(fits(std::string(kMaxTokenName, 'a'), Role::kAdmin, ""));
  for (const std::string& name :
       {std::string(), std::string(kMaxTokenName + 1, 'a'), std::string("a b"), std::string("a/b"),
        std::string("a:b"), std::string("a?"), std::string(".."), std::string("ä")}) {
    EXPECT_FALSE(fits(name, Role::kRead, "")) << name;
  }
  EXPECT_FALSE(fits("app", Role::kNone, ""));
  EXPECT_FALSE(fits("app", Role::kAdmin, "a"));
  EXPECT_FALSE(fits("app", Role::kRead, "\xff"));
  EXPECT_TRUE(fits("app", Role::kRead, std::string(1024, 'a')));
  EXPECT_FALSE(fits("app", Role::kRead, std::string(1025, 'a')));
}

}  // namespace
}  // namespace decree

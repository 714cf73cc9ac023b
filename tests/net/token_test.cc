#include "kv/auth/token.h"

#include <gtest/gtest.h>

namespace decree {
namespace {

TEST(TokenTest, TheHashIsSha256) {
  const std::string abc = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
  EXPECT_EQ(ToText(HashToken("abc")), "sha256:" + abc);
}

TEST(TokenTest, EveryTokenIsNewAndLong) {
  EXPECT_EQ(NewToken().size(), 64u);
  EXPECT_NE(NewToken(), NewToken());
}

}  // namespace
}  // namespace decree

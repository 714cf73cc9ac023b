#include "kv/base/suggest.h"

#include <gtest/gtest.h>

namespace decree {
namespace {

TEST(NearestWordTest, FindsTyposAndUniquePrefixesInAnyCase) {
  const std::vector<std::string> words{"get", "workers", "rebalance", "restore"};
  EXPECT_EQ(NearestWord("gte", words), "get");
  EXPECT_EQ(NearestWord("WORKER", words), "workers");
  EXPECT_EQ(NearestWord("reb", words), "rebalance");
  EXPECT_EQ(NearestWord("re", words), "");
  EXPECT_EQ(NearestWord("frobnicate", words), "");
  EXPECT_EQ(NearestWord("", words), "");
}

}  // namespace
}  // namespace decree

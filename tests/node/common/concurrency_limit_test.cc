#include "server/node/common/concurrency_limit.h"

#include <gtest/gtest.h>

#include <string>

namespace decree::node {
namespace {

TEST(ConcurrencyLimitTest, JobsBeyondTheLimitStartInOrderAsOthersFinish) {
  ConcurrencyLimit limit(2);
  std::string started;
  const auto start = [&](char name) { limit.Start([&started, name] { started += name; }); };
  for (const char name : {'a', 'b', 'c', 'd'}) start(name);
  EXPECT_EQ(started, "ab");
  limit.Finish();
  start('e');
  EXPECT_EQ(started, "abc");
  for (int i = 0; i < 4; ++i) limit.Finish();
  EXPECT_EQ(started, "abcde");
  for (const char name : {'f', 'g', 'h'}) start(name);
  EXPECT_EQ(started, "abcdefg");
}

}  // namespace
}  // namespace decree::node

#include "server/net/throttled_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace decree::net {
namespace {

TEST(ThrottledLogTest, AFloodIsCutAndCountedAndHidesNoError) {
  std::vector<std::string> lines;
  Duration now{};
  const LogSink log = Throttled([&](LogLevel, std::string_view line) { lines.emplace_back(line); },
                                [&] { return now; });
  for (std::size_t i = 0; i < kThrottledLines + 5; ++i) log(LogLevel::kInfo, "stranger");
  ASSERT_EQ(lines.size(), kThrottledLines);
  EXPECT_THAT(lines.back(), testing::HasSubstr("further such lines are dropped"));
  log(LogLevel::kError, "error");
  EXPECT_EQ(lines.back(), "error");
  now += kThrottlePeriod;
  log(LogLevel::kInfo, "stranger");
  EXPECT_EQ(lines.back(), "stranger (5 such lines were dropped before)");
}

}  // namespace
}  // namespace decree::net

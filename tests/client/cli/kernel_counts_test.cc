#include "bench/cluster/kernel_counts.h"

#include <gtest/gtest.h>
#include <unistd.h>

namespace decree::cli {
namespace {

TEST(KernelCountsTest, TimesAreFoundBehindAnyName) {
  EXPECT_EQ(CpuTicksOf("7 (a) b (c)) S 1 7 7 0 -1 4194560 100 200 3 4 50 6 70 80 20 0"), 56u);
  EXPECT_EQ(CpuTicksOf("7 (decreed) S 1 7 7 0"), 0u) << "cut off";
  EXPECT_EQ(CpuTicksOf(""), 0u) << "the process is gone";
}

TEST(KernelCountsTest, ADiskCountsSectorsOf512Bytes) {
  EXPECT_EQ(BytesWrittenOf("  11 12 13 14   21 22 23 24  0 32 33\n"), 23u * 512);
  EXPECT_EQ(BytesWrittenOf(""), 0u) << "no disk: a file system in memory, or of several disks";
  EXPECT_EQ(BytesWrittenUnder("/proc"), 0u);
}

TEST(KernelCountsTest, AProcessThatWorksUsesTime) {
  const double before = CpuUsOf({getpid()});
  while (CpuUsOf({getpid()}) <= before) continue;
  EXPECT_EQ(CpuUsOf({}), 0);
}

}  // namespace
}  // namespace decree::cli

#include "server/net/memory_limit.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "tests/store/temp_dir.h"

namespace decree {
namespace {

class MemoryLimitTest : public testing::Test {
 protected:
  MemoryLimitTest() { Write("proc/meminfo", "MemTotal:       16777216 kB\nMemFree: 1 kB\n"); }
  void Write(const std::string& name, const std::string& text) const {
    const std::filesystem::path path = root_.Sub(name);
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text;
  }
  std::uint64_t BudgetMiB() const {
    return DefaultMemoryBudget(ReadSystemMemory(root_.path())) >> 20;
  }

  store::TempDir root_;
};

TEST_F(MemoryLimitTest, WithoutACgroupTheBudgetIsAQuarterOfTheRam) {
  EXPECT_EQ(BudgetMiB(), 4096U);
  Write("proc/meminfo", "MemTotal: 262144 kB\n");
  EXPECT_EQ(BudgetMiB(), 128U) << "the minimum";
  Write("proc/meminfo", "");
  EXPECT_EQ(BudgetMiB(), 1024U);
}

TEST_F(MemoryLimitTest, AHugePagePoolIsNoticedAlsoIfItIsFilledOnDemand) {
  EXPECT_FALSE(HasHugePagePool(root_.path()));
  for (const std::string name : {"nr_hugepages", "nr_overcommit_hugepages"}) {
    Write("sys/kernel/mm/hugepages/hugepages-2048kB/" + name, "512\n");
    EXPECT_TRUE(HasHugePagePool(root_.path()));
    Write("sys/kernel/mm/hugepages/hugepages-2048kB/" + name, "0\n");
    EXPECT_FALSE(HasHugePagePool(root_.path()));
  }
}

TEST_F(MemoryLimitTest, TheRamIsKnownWhereMeminfoIsHidden) {
  std::filesystem::remove(root_.Sub("proc/meminfo"));
  EXPECT_GT(ReadSystemMemory(root_.path()).ram_bytes.value_or(0), 0U);
}

TEST_F(MemoryLimitTest, TheLowestLimitOfAVersion2CgroupAndItsAncestorsCounts) {
  Write("proc/self/mountinfo", "30 1 0:26 / /cg rw,nosuid shared:4 - cgroup2 cgroup2 rw\n");
  Write("proc/self/cgroup", "0::/a/b\n");
  Write("cg/a/b/memory.max", "max\n");
  Write("cg/other/memory.max", "1\n");
  EXPECT_EQ(BudgetMiB(), 4096U);
  Write("cg/a/b/memory.max", "2147483648\n");
  EXPECT_EQ(BudgetMiB(), 1024U);
  Write("cg/a/memory.high", "1073741824\n");
  EXPECT_EQ(BudgetMiB(), 512U);
}

TEST_F(MemoryLimitTest, AContainerSeesItsVersion1CgroupAtTheMountPoint) {
  Write("proc/self/mountinfo",
        "37 36 0:33 /docker/x /cg/cpu rw - cgroup cgroup rw,cpu\n"
        "40 36 0:36 /docker/x /cg/memory rw - cgroup cgroup rw,memory\n");
  Write("proc/self/cgroup", "5:cpu:/docker/x\n4:memory:/docker/x/inner\n0::/\n");
  Write("cg/memory/memory.limit_in_bytes", "9223372036854771712\n");
  EXPECT_EQ(ReadSystemMemory(root_.path()).cgroup_bytes, std::nullopt);
  Write("cg/memory/memory.limit_in_bytes", "2147483648\n");
  EXPECT_EQ(BudgetMiB(), 1024U);
  Write("cg/memory/inner/memory.limit_in_bytes", "1073741824\n");
  EXPECT_EQ(BudgetMiB(), 512U);
}

}  // namespace
}  // namespace decree

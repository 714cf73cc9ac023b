#include "server/net/cpu_limit.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "tests/store/temp_dir.h"

namespace decree::net {
namespace {

class CpuLimitTest : public testing::Test {
 protected:
  void Write(const std::string& name, const std::string& text) const {
    const std::filesystem::path path = root_.Sub(name);
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text;
  }

  store::TempDir root_;
};

TEST_F(CpuLimitTest, TheLowestQuotaOfAVersion2CgroupAndItsAncestorsCounts) {
  Write("proc/self/mountinfo", "30 1 0:26 / /cg rw,nosuid shared:4 - cgroup2 cgroup2 rw\n");
  Write("proc/self/cgroup", "0::/a/b\n");
  Write("cg/a/b/cpu.max", "max 100000\n");
  EXPECT_EQ(ReadCpuQuota(root_.path()), std::nullopt);
  Write("cg/a/b/cpu.max", "350000 100000\n");
  EXPECT_EQ(ReadCpuQuota(root_.path()), 3.5);
  Write("cg/a/cpu.max", "5000 50000\n");
  EXPECT_EQ(ReadCpuQuota(root_.path()), 0.1);
  EXPECT_EQ(UsableCpus(root_.path()), 1U);
}

TEST_F(CpuLimitTest, AContainerSeesItsVersion1QuotaAtTheMountPoint) {
  Write("proc/self/mountinfo",
        "36 35 0:32 /docker/x /cg/cpuset rw - cgroup cgroup rw,cpuset\n"
        "37 35 0:33 /docker/x /cg/cpu rw - cgroup cgroup rw,cpu,cpuacct\n");
  Write("proc/self/cgroup", "6:cpuset:/docker/x\n5:cpu,cpuacct:/docker/x\n");
  Write("cg/cpu/cpu.cfs_period_us", "100000\n");
  Write("cg/cpu/cpu.cfs_quota_us", "-1\n");
  EXPECT_EQ(ReadCpuQuota(root_.path()), std::nullopt);
  Write("cg/cpu/cpu.cfs_quota_us", "600000\n");
  EXPECT_EQ(ReadCpuQuota(root_.path()), 6.0);
}

}  // namespace
}  // namespace decree::net

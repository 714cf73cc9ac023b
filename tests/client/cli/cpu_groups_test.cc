#include "bench/cluster/cpu_groups.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <fstream>
#include <utility>

#include "client/cli/temp_dir.h"

namespace decree::cli {
namespace {

// A directory tree stands in for /proc and the cgroup file systems.
class CpuGroupsTest : public testing::Test {
 protected:
  using Path = std::filesystem::path;

  void SetUp() override {
    Write("proc/self/mountinfo",
          "1 0 0:1 / /v1 rw - cgroup cgroup rw,cpu,cpuacct\n2 0 0:2 / /v2 rw - cgroup2 none rw\n");
    Write("proc/self/cgroup", "1:cpu,cpuacct:/own\n0::/slice/own\n");
    Write("v2/slice/own/cgroup.subtree_control", "");
    Write("run/systemd/system/booted", "");
  }
  // The kernel offers the controller, and no group passes it on.
  void MakeOwnGroup(const std::string& processes) const {
    Write("v2/cgroup.controllers", "cpu memory");
    Write("v2/cgroup.subtree_control", "memory");
    Write("v2/slice/cgroup.subtree_control", "memory");
    Write("v2/slice/own/cgroup.type", "domain");
    Write("v2/slice/own/cgroup.procs", processes);
  }
  std::string Control(const Path& group) const {
    return Read(root() / group / "cgroup.subtree_control");
  }
  Path root() const { return directory_.path(); }
  void Write(const Path& name, const std::string& text) const {
    std::filesystem::create_directories((root() / name).parent_path());
    std::ofstream(root() / name) << text;
  }
  static std::string Read(const Path& path) {
    std::string line;
    std::getline(std::ifstream(path), line);
    return line;
  }
  static Path GroupOf(const CpuGroups& groups, std::size_t node) {
    return Path(groups.Launcher(node).back()).parent_path();
  }

 private:
  TempDir directory_ = TempDir::Make("cpu-groups").value();
};

TEST_F(CpuGroupsTest, Version1GroupsLieBelowTheOwnGroup) {
  Write("v1/cpu.cfs_quota_us", "-1");
  Write("v1/own/cpu.cfs_quota_us", "-1");
  const auto groups = CpuGroups::Create({0.35, 0.14}, root()).value();
  const Path second = GroupOf(*groups, 1);
  EXPECT_EQ(second.parent_path(), root() / "v1/own");
  EXPECT_EQ(Read(second / "cpu.cfs_period_us"), "20000");
  EXPECT_EQ(Read(second / "cpu.cfs_quota_us"), "2800");
  ASSERT_TRUE(groups->SetLimited(1, false));
  EXPECT_EQ(Read(second / "cpu.cfs_quota_us"), "-1");
  EXPECT_EQ(Read(GroupOf(*groups, 0) / "cpu.cfs_quota_us"), "7000");
  EXPECT_EQ(Read(root() / "v1/own/cpu.cfs_quota_us"), "-1");
}

TEST_F(CpuGroupsTest, Version2GroupsLieBelowTheNearestGroupThatPassesTheControllerOn) {
  Write("v2/cgroup.subtree_control", "cpu memory");
  Write("v2/slice/cgroup.subtree_control", "cpuset cpu");
  Write("v2/slice/cgroup.procs", "");
  auto groups = CpuGroups::Create({0.2}, root()).value();
  const Path group = GroupOf(*groups, 0);
  EXPECT_EQ(group.parent_path(), root() / "v2/slice");
  EXPECT_EQ(Read(group / "cpu.max"), "4000 20000");
  ASSERT_TRUE(groups->SetLimited(0, false));
  EXPECT_EQ(Read(group / "cpu.max"), "max 20000");
  EXPECT_EQ(Read(root() / "v2/slice/own/cgroup.subtree_control"), "");
  std::filesystem::remove(group / "cpu.max");  // A real cgroup's files go with it.
  groups = nullptr;
  EXPECT_FALSE(std::filesystem::exists(group));
}

TEST_F(CpuGroupsTest, TheProcessesOfTheOwnGroupMoveIntoALeafAndBack) {
  MakeOwnGroup("7\n8\n");
  Write("v2/cgroup.subtree_control", "cpu memory");
  auto groups = CpuGroups::Create({0.2}, root()).value();
  const Path own = root() / "v2/slice/own";
  const Path group = GroupOf(*groups, 0);
  EXPECT_EQ(group.parent_path(), own);
  EXPECT_EQ(Read(own / "decree-bench-caller/cgroup.procs"), "7 8 ");
  EXPECT_EQ(Control("v2/slice") + Control(own) + Control(group), "+cpu+cpu+cpu");
  Write(own / "cgroup.procs", "");
  std::filesystem::remove_all(group);
  groups = nullptr;
  EXPECT_EQ(Read(own / "cgroup.procs"), "7 8 ");
  EXPECT_EQ(Control("v2/slice") + Control(own), "-cpu-cpu");
  EXPECT_EQ(Control("v2"), "cpu memory");
}

TEST_F(CpuGroupsTest, ASecondRunFromTheSameShellSharesTheLeaf) {
  MakeOwnGroup("");
  Write("proc/self/cgroup", "0::/slice/own/decree-bench-caller\n");
  Write("v2/slice/own/decree-bench-caller/cgroup.subtree_control", "");
  Write("v2/slice/own/decree-bench-caller/cgroup.procs", "7\n");
  const auto groups = CpuGroups::Create({0.2}, root()).value();
  EXPECT_EQ(GroupOf(*groups, 0).parent_path(), root() / "v2/slice/own");
}

TEST_F(CpuGroupsTest, TheControllerStaysForALimitThatWasSetMeanwhile) {
  MakeOwnGroup("1\n");
  auto groups = CpuGroups::Create({0.2}, root()).value();
  Write("v2/slice/other/cpu.max", "50000 100000");
  groups = nullptr;
  EXPECT_EQ(Control("v2/slice"), "+cpu");
}

TEST_F(CpuGroupsTest, AFailedAttemptIsUndone) {
  MakeOwnGroup("1\n");
  std::filesystem::remove(root() / "v2/slice/own/cgroup.subtree_control");
  std::filesystem::create_directory(root() / "v2/slice/own/cgroup.subtree_control");
  EXPECT_FALSE(CpuGroups::Create({0.2}, root()));
  EXPECT_EQ(Control("v2") + Control("v2/slice"), "-cpu-cpu");
}

TEST_F(CpuGroupsTest, ARefusalEndsWithACommandThatFitsTheSystem) {
  using std::string_literals::operator""s;
  Write("proc/self/cmdline", "decree\0bench\0--json\0it's here\0"s);
  std::filesystem::create_symlink("/opt/decree", root() / "proc/self/exe");
  const auto command = [&] {
    const std::string said = CpuGroups::Create({0.2}, root()).error().detail();
    return said.substr(said.rfind('\n') + 1);
  };
  const std::string own = R"( /opt/decree bench --json 'it'\''s here')";
  const std::string user = std::to_string(geteuid());
  const Path manager = "v2/user.slice/user-" + user + ".slice/user@" + user + ".service";
  Write("v2/cgroup.subtree_control", "");
  Write("v2/slice/cgroup.subtree_control", "");
  Write("run/user/" + user + "/bus", "");
  Write(manager / "cgroup.controllers", "memory pids");
  EXPECT_EQ(command(), "  sudo systemd-run --pty --pipe --collect --same-dir --uid=" + user +
                           " -p Delegate=yes" + own);
  Write(manager / "cgroup.controllers", "cpu memory pids");
  EXPECT_EQ(command(), "  XDG_RUNTIME_DIR=/run/user/" + user +
                           " systemd-run --user --scope -p Delegate=yes" + own);
}

TEST_F(CpuGroupsTest, ARefusalNamesItsCauseAndTheRemedy) {
  for (const auto& [controllers, cause] :
       {std::pair("cpuset", "offers the cpu controller"), std::pair("cpu", "cgroup.procs")}) {
    Write("v2/slice/cgroup.subtree_control", controllers);
    const auto groups = CpuGroups::Create({0.2}, root());
    ASSERT_FALSE(groups);
    EXPECT_NE(groups.error().detail().find(cause), std::string::npos);
    EXPECT_NE(groups.error().detail().find("systemd-run"), std::string::npos);
  }
}

TEST_F(CpuGroupsTest, TheLoadGeneratorNeedsAQuarterOfTheCores) {
  Write("v2/slice/own/cpu.max", "100000 100000");
  EXPECT_EQ(CpuShortage({0.35, 0.35}, root()), "");
  EXPECT_NE(CpuShortage({0.4, 0.4}, root()).find("0.80 of 1 cores"), std::string::npos);
}

}  // namespace
}  // namespace decree::cli

#include "bench/cluster/cpu_groups.h"

#include <unistd.h>

#include <cerrno>
#include <cmath>
#include <cstdlib>
#include <fstream>
#include <numeric>
#include <optional>
#include <thread>

#include "client/cli/bench_machine.h"
#include "kv/base/check.h"
#include "server/net/cgroup.h"
#include "server/net/cpu_limit.h"

namespace decree::cli {
namespace {

constexpr double kLoadCoresPerNodeCore = 1.0 / 3;
constexpr int kCgroupRemoveTries = 100;

struct ParentCgroup {
  std::filesystem::path directory;
  bool version2 = false;
};

// In version 2, only the root can have both processes and limited children. The new groups then go
// below the nearest ancestor that passes the controller on.
std::optional<ParentCgroup> FindParentCgroup(const std::string& root) {
  std::optional<ParentCgroup> nearest;
  for (const std::filesystem::path& directory : net::CgroupDirectories("cpu", root)) {
    if (std::ifstream(directory / "cpu.cfs_quota_us")) nearest = {directory, false};
    std::ifstream controllers(directory / "cgroup.subtree_control");
    for (std::string name; controllers >> name;) {
      if (name == "cpu") nearest = {directory, true};
    }
  }
  return nearest;
}

Error CgroupRefusal(const std::string& cause) {
  return {Errc::kIo,
          "--node-cpu needs permission to create cgroups: " + cause +
              ". Run it as root or, with cgroup v2, under `systemd-run --user --scope -p "
              "Delegate=yes`. A container needs a writable /sys/fs/cgroup with the cpu controller "
              "enabled for child groups"};
}

std::string WithSystemError(const std::filesystem::path& path) {
  const int number = errno;
  return path.lexically_normal().string() + ": " + std::generic_category().message(number);
}

Status WriteCgroupFile(const std::filesystem::path& path, const std::string& text) {
  std::ofstream file(path);
  if (file << text << std::flush) return {};
  return Error(Errc::kIo, "--node-cpu: cannot write '" + text + "' to " + WithSystemError(path) +
                              "; check that the parent cgroup allows that much CPU time");
}

}  // namespace

Result<std::unique_ptr<CpuGroups>> CpuGroups::Create(const std::vector<double>& cores,
                                                     const std::string& root) {
  const std::optional<ParentCgroup> parent = FindParentCgroup(root);
  if (!parent) return CgroupRefusal("no cgroup of this process offers the cpu controller");
  // Moving a process needs this file of the common ancestor.
  const std::filesystem::path processes = parent->directory / "cgroup.procs";
  if (parent->version2 && access(processes.c_str(), W_OK) != 0)
    return CgroupRefusal(WithSystemError(processes));
  auto groups = std::make_unique<CpuGroups>();
  groups->version2_ = parent->version2;
  for (std::size_t node = 0; node < cores.size(); ++node) {
    DECREE_CHECK(cores[node] >= kMinCores && cores[node] <= kMaxCores);
    std::string path = parent->directory / ("decree-bench-" + std::to_string(getpid()) + "-node-" +
                                            std::to_string(node + 1) + "-XXXXXX");
    if (mkdtemp(path.data()) == nullptr) return CgroupRefusal(WithSystemError(parent->directory));
    groups->groups_.push_back({path, cores[node]});
    if (const Status set = groups->SetLimited(node, true); !set) return set.error();
  }
  return groups;
}

CpuGroups::~CpuGroups() {
  for (const Group& group : groups_) {
    // The kernel may count a process for a moment after its end.
    for (int i = 0; i < kCgroupRemoveTries; ++i) {
      if (rmdir(group.directory.c_str()) == 0 || errno != EBUSY) break;
      std::this_thread::sleep_for(std::chrono::milliseconds(20));
    }
  }
}

std::vector<std::string> CpuGroups::Launcher(std::size_t node) const {
  return {"/bin/sh", "-c", R"(echo $$ > "$0" && exec "$@")",
          groups_.at(node).directory / "cgroup.procs"};
}

Status CpuGroups::SetLimited(std::size_t node, bool limited) const {
  const auto& [directory, cores] = groups_.at(node);
  const std::string quota = std::to_string(std::lround(cores * kPeriodUs));
  const std::string period = std::to_string(kPeriodUs);
  if (version2_)
    return WriteCgroupFile(directory / "cpu.max", (limited ? quota : "max") + " " + period);
  if (Status set = WriteCgroupFile(directory / "cpu.cfs_period_us", period); !set) return set;
  return WriteCgroupFile(directory / "cpu.cfs_quota_us", limited ? quota : "-1");
}

std::string CpuShortage(const std::vector<double>& cores, const std::string& root) {
  const double total = std::reduce(cores.begin(), cores.end());
  const std::size_t usable = net::UsableCpus(root);
  const double affordable = static_cast<double>(usable) / (1 + kLoadCoresPerNodeCore);
  if (total <= affordable) return {};
  return "--node-cpu gives the nodes " + Digits(total) + " of " + std::to_string(usable) +
         " cores, which leaves the load generator too little; keep their sum below " +
         Digits(affordable);
}

}  // namespace decree::cli

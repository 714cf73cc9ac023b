#include "bench/cluster/cpu_groups.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cmath>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <numeric>
#include <optional>
#include <set>
#include <string_view>
#include <thread>
#include <tuple>
#include <utility>

#include "client/cli/bench_machine.h"
#include "kv/base/check.h"
#include "server/net/cgroup.h"
#include "server/net/cpu_limit.h"

namespace decree::cli {
namespace {

constexpr double kLoadCoresPerNodeCore = 1.0 / 3;
constexpr int kCgroupRemoveTries = 100;
// Runs that are started from one shell share this leaf.
constexpr std::string_view kLeafName = "decree-bench-caller";

using Path = std::filesystem::path;

std::vector<std::string> WordsOfFile(const Path& path) {
  std::vector<std::string> words;
  std::ifstream file(path);
  for (std::string word; file >> word;) words.push_back(word);
  return words;
}

bool ListsCpu(const Path& path) { return std::ranges::count(WordsOfFile(path), "cpu") > 0; }

bool PathExists(const Path& path) { return access(path.c_str(), F_OK) == 0; }

struct CpuHierarchy {
  std::vector<Path> lineage;  // from the top to this process's group
  // The nearest group whose children can have a quota as things are.
  std::optional<Path> ready_parent;
  bool version1 = false;
  bool offers_cpu = false;
};

CpuHierarchy FindCpuHierarchy(const std::string& root) {
  CpuHierarchy found;
  for (const Path& listed : net::CgroupDirectories("cpu", root)) {
    if (listed.filename() == "." || listed.filename() == kLeafName) continue;
    if (PathExists(listed / "cpu.cfs_quota_us")) {
      found.version1 = found.offers_cpu = true;
      found.ready_parent = listed;
    }
    if (!PathExists(listed / "cgroup.subtree_control")) continue;
    if (!found.lineage.empty() && found.lineage.back() != listed.parent_path())
      found.lineage.clear();  // The hierarchy is mounted more than once.
    found.lineage.push_back(listed);
    if (ListsCpu(listed / "cgroup.subtree_control")) found.ready_parent = listed;
    if (found.ready_parent || ListsCpu(listed / "cgroup.controllers")) found.offers_cpu = true;
  }
  return found;
}

std::string QuotedForShell(const std::string& word) {
  const auto plain = [](unsigned char c) { return std::isalnum(c) || std::strchr("%+,-./:=_", c); };
  if (!word.empty() && std::ranges::all_of(word, plain)) return word;
  std::string quoted = "'";
  for (const char c : word) quoted += c == '\'' ? std::string(R"('\'')") : std::string(1, c);
  return quoted + "'";
}

// With the program's full path, because sudo and systemd have their own PATH.
std::string OwnCommandLine(const std::string& root) {
  std::ifstream words(root + "/proc/self/cmdline");
  std::string word;
  std::getline(words, word, '\0');
  std::error_code error;
  const Path program = std::filesystem::read_symlink(root + "/proc/self/exe", error);
  std::string line = QuotedForShell(error ? word : program.string());
  while (std::getline(words, word, '\0')) line += " " + QuotedForShell(word);
  return line;
}

// The words before a command that give it the permission, or none if no command does.
std::string PermittingPrefix(const CpuHierarchy& hierarchy, const std::string& root) {
  if (hierarchy.version1 || hierarchy.lineage.empty() || !PathExists(root + "/run/systemd/system"))
    return geteuid() != 0 && hierarchy.offers_cpu ? "sudo" : "";
  // Before systemd 252, a user's service manager does not get the controller.
  const std::string user = std::to_string(geteuid());
  const Path manager = hierarchy.lineage.front() / "user.slice" / ("user-" + user + ".slice") /
                       ("user@" + user + ".service");
  const std::string runtime = "/run/user/" + user;
  if (ListsCpu(manager / "cgroup.controllers") && PathExists(root + runtime + "/bus"))
    return "XDG_RUNTIME_DIR=" + runtime + " systemd-run --user --scope -p Delegate=yes";
  return "sudo systemd-run --pty --pipe --collect --same-dir --uid=" + user + " -p Delegate=yes";
}

Error CgroupRefusal(const std::string& cause, const CpuHierarchy& hierarchy,
                    const std::string& root) {
  std::string text = "--node-cpu needs permission to create cgroups: " + cause +
                     ". A container needs a writable /sys/fs/cgroup with the cpu controller";
  if (const std::string prefix = PermittingPrefix(hierarchy, root); !prefix.empty())
    text += ". Outside a container, run:\n  " + prefix + " " + OwnCommandLine(root);
  return {Errc::kIo, text};
}

std::string WithSystemError(const Path& path) {
  const int number = errno;
  return path.lexically_normal().string() + ": " + std::generic_category().message(number);
}

Status WriteCgroupFile(const Path& path, const std::string& text) {
  std::ofstream file(path);
  if (file << text << std::flush) return {};
  return Error(Errc::kIo, "cannot write '" + text + "' to " + WithSystemError(path));
}

// Moving a process needs this file of the common ancestor.
Status MayMoveProcessesBelow(const Path& group) {
  const Path processes = group / "cgroup.procs";
  if (access(processes.c_str(), W_OK) == 0) return {};
  return Error(Errc::kIo, WithSystemError(processes));
}

bool AChildHasCpuSettings(const Path& group) {
  std::error_code error;
  for (const auto& child : std::filesystem::directory_iterator(group, error)) {
    for (const auto& [name, unset] : {std::pair("cpu.max", "max"), {"cpu.weight", "100"}}) {
      const std::vector<std::string> words = WordsOfFile(child.path() / name);
      if (!words.empty() && words.front() != unset) return true;
    }
  }
  return false;
}

// Disabling the controller would erase a limit that somebody has set meanwhile.
void DisableCpuIfUnused(const Path& group) {
  if (AChildHasCpuSettings(group)) return;
  std::ignore = WriteCgroupFile(group / "cgroup.subtree_control", "-cpu");
}

// Processes may fork or end meanwhile. If one stays behind, the kernel refuses the next step.
void MoveProcesses(const Path& from, const Path& to) {
  std::set<std::string> tried;
  for (bool found = true; std::exchange(found, false);) {
    for (const std::string& process : WordsOfFile(from / "cgroup.procs")) {
      if (!tried.insert(process).second) continue;
      std::ofstream(to / "cgroup.procs", std::ios::app) << process << ' ';
      found = true;
    }
  }
}

void RemoveCgroup(const Path& group) {
  // The kernel may count a process for a moment after its end.
  for (int i = 0; i < kCgroupRemoveTries; ++i) {
    if (rmdir(group.c_str()) == 0 || errno != EBUSY) break;
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
}

}  // namespace

Result<std::unique_ptr<CpuGroups>> CpuGroups::Create(const std::vector<double>& cores,
                                                     const std::string& root) {
  const CpuHierarchy hierarchy = FindCpuHierarchy(root);
  if (!hierarchy.offers_cpu)
    return CgroupRefusal("no cgroup of this process offers the cpu controller", hierarchy, root);
  auto groups = std::make_unique<CpuGroups>();
  groups->version2_ = !hierarchy.version1;
  const Status made = hierarchy.version1 ? groups->CreateBelow(*hierarchy.ready_parent, cores)
                                         : groups->CreateInside(hierarchy.lineage, cores);
  if (!made) {
    groups->Undo();
    // The last resort leaves the own group, and so its memory limit.
    const std::optional<Path>& parent = hierarchy.ready_parent;
    if (hierarchy.version1 || !parent || !MayMoveProcessesBelow(*parent) ||
        !groups->CreateBelow(*parent, cores))
      return CgroupRefusal(made.error().detail(), hierarchy, root);
  }
  for (std::size_t node = 0; node < cores.size(); ++node) {
    if (const Status set = groups->SetLimited(node, true); !set) return set.error();
  }
  return groups;
}

// Only the root may have both processes and limited children, so the processes step into a leaf.
// Threaded groups would avoid that, but systemd stops a unit that has them with SIGKILL at once.
Status CpuGroups::CreateInside(const std::vector<Path>& lineage, const std::vector<double>& cores) {
  const Path& own = lineage.back();
  if (Status allowed = MayMoveProcessesBelow(own); !allowed) return allowed;
  for (std::size_t level = 0; level + 1 < lineage.size(); ++level) {
    if (Status enabled = EnableCpu(lineage[level]); !enabled) return enabled;
  }
  const bool is_root = !PathExists(own / "cgroup.type");
  if (Status enabled = is_root ? EnableCpu(own) : EnableCpuAboveLeaf(own); !enabled) return enabled;
  if (Status made = CreateBelow(own, cores); !made) return made;
  // While a child passes the controller on, systemd cannot take it away in a reload.
  for (const Group& group : groups_) {
    if (Status set = WriteCgroupFile(group.directory / "cgroup.subtree_control", "+cpu"); !set)
      return set;
  }
  return {};
}

Status CpuGroups::CreateBelow(const Path& parent, const std::vector<double>& cores) {
  for (std::size_t node = 0; node < cores.size(); ++node) {
    DECREE_CHECK(cores[node] >= kMinCores && cores[node] <= kMaxCores);
    std::string path = parent / ("decree-bench-" + std::to_string(getpid()) + "-node-" +
                                 std::to_string(node + 1) + "-XXXXXX");
    if (mkdtemp(path.data()) == nullptr) return Error(Errc::kIo, WithSystemError(parent));
    undo_.emplace_back([path] { RemoveCgroup(path); });
    groups_.push_back({path, cores[node]});
  }
  return {};
}

Status CpuGroups::EnableCpu(const Path& group) {
  const Path control = group / "cgroup.subtree_control";
  if (ListsCpu(control)) return {};
  if (Status enabled = WriteCgroupFile(control, "+cpu"); !enabled) return enabled;
  undo_.emplace_back([group] { DisableCpuIfUnused(group); });
  return {};
}

Status CpuGroups::EnableCpuAboveLeaf(const Path& own) {
  const Path leaf = own / kLeafName;
  if (mkdir(leaf.c_str(), 0755) != 0 && errno != EEXIST)
    return Error(Errc::kIo, WithSystemError(own));
  undo_.emplace_back([own, leaf] {
    DisableCpuIfUnused(own);
    if (ListsCpu(own / "cgroup.subtree_control")) return;  // The last run removes the leaf.
    MoveProcesses(leaf, own);
    RemoveCgroup(leaf);
  });
  MoveProcesses(own, leaf);
  return WriteCgroupFile(own / "cgroup.subtree_control", "+cpu");
}

void CpuGroups::Undo() {
  for (; !undo_.empty(); undo_.pop_back()) undo_.back()();
  groups_.clear();
}

CpuGroups::~CpuGroups() { Undo(); }

std::vector<std::string> CpuGroups::Launcher(std::size_t node) const {
  return {"/bin/sh", "-c", R"(echo $$ > "$0" && exec "$@")",
          groups_.at(node).directory / "cgroup.procs"};
}

Status CpuGroups::Add(std::size_t node, const std::string& process_id) const {
  return WriteCgroupFile(groups_.at(node).directory / "cgroup.procs", process_id);
}

Status CpuGroups::SetLimited(std::size_t node, bool limited) const {
  const auto& [directory, cores] = groups_.at(node);
  const std::string quota = std::to_string(std::lround(cores * kPeriodUs));
  const std::string period = std::to_string(kPeriodUs);
  Status set =
      version2_ ? WriteCgroupFile(directory / "cpu.max", (limited ? quota : "max") + " " + period)
                : WriteCgroupFile(directory / "cpu.cfs_period_us", period);
  if (set && !version2_)
    set = WriteCgroupFile(directory / "cpu.cfs_quota_us", limited ? quota : "-1");
  if (set) return {};
  return Error(Errc::kIo, "--node-cpu: " + set.error().detail() +
                              "; check that the parent cgroup allows that much CPU time");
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

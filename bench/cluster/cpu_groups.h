// One cgroup, version 1 or 2, for each node of a temporary cluster. With a CPU quota each, nodes on
// one machine stand in for separate machines. The groups lie inside the caller's own group where
// possible, so that its memory limit holds for the nodes.
#pragma once

#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "decree/result.h"

namespace decree::cli {

class CpuGroups {
 public:
  // With the kernel's default of 100 ms, a throttled node would pause for most of that time.
  static constexpr int kPeriodUs = 20'000;
  static constexpr double kMinCores = 0.05;  // the kernel's smallest quota is 1 ms
  static constexpr double kMaxCores = 1024;

  // Creates the groups with their limits, or says how to get the permission. `root` is prepended to
  // all paths, and is empty outside tests.
  static Result<std::unique_ptr<CpuGroups>> Create(const std::vector<double>& cores,
                                                   const std::string& root = {});
  CpuGroups() = default;
  CpuGroups(const CpuGroups&) = delete;
  CpuGroups& operator=(const CpuGroups&) = delete;
  // Removes the groups, whose processes must have ended, and restores the existing ones.
  ~CpuGroups();

  // The words before a command that run it in the node's group. A node has to start there, because
  // it chooses its number of threads by the quota.
  std::vector<std::string> Launcher(std::size_t node) const;
  Status Add(std::size_t node, const std::string& process_id) const;
  Status SetLimited(std::size_t node, bool limited) const;

 private:
  struct Group {
    std::filesystem::path directory;
    double cores = 0;
  };

  // `lineage` leads from the top of a version 2 hierarchy to this process's group.
  Status CreateInside(const std::vector<std::filesystem::path>& lineage,
                      const std::vector<double>& cores);
  Status CreateBelow(const std::filesystem::path& parent, const std::vector<double>& cores);
  Status EnableCpu(const std::filesystem::path& group);
  Status EnableCpuAboveLeaf(const std::filesystem::path& own);
  void Undo();

  bool version2_ = false;
  std::vector<Group> groups_;
  std::vector<std::function<void()>> undo_;  // one step for each change, oldest first
};

// A warning if these limits leave the load generator too little CPU time, and otherwise empty.
std::string CpuShortage(const std::vector<double>& cores, const std::string& root = {});

}  // namespace decree::cli

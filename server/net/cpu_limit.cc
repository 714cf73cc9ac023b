#include "server/net/cpu_limit.h"

#include <sched.h>

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <fstream>
#include <thread>

#include "server/net/cgroup.h"

namespace decree::net {
namespace {

// Without a limit, the quota is "max" in version 2 and -1 in version 1.
std::optional<double> ReadQuotaOfCgroup(const std::filesystem::path& directory) {
  std::int64_t quota_us = 0;
  std::int64_t period_us = 0;
  if (std::ifstream v2(directory / "cpu.max"); v2) {
    v2 >> quota_us >> period_us;
  } else {
    std::ifstream(directory / "cpu.cfs_quota_us") >> quota_us;
    std::ifstream(directory / "cpu.cfs_period_us") >> period_us;
  }
  if (quota_us <= 0 || period_us <= 0) return std::nullopt;
  return static_cast<double>(quota_us) / static_cast<double>(period_us);
}

std::size_t CpusInAffinityMask() {
  cpu_set_t mask;
  // This fails on machines with more CPUs than the mask has bits.
  if (sched_getaffinity(0, sizeof mask, &mask) != 0) return std::thread::hardware_concurrency();
  return static_cast<std::size_t>(CPU_COUNT(&mask));
}

}  // namespace

std::optional<double> ReadCpuQuota(const std::string& root) {
  std::optional<double> lowest;
  for (const std::filesystem::path& directory : CgroupDirectories("cpu", root)) {
    const std::optional<double> quota = ReadQuotaOfCgroup(directory);
    if (quota && (!lowest || *quota < *lowest)) lowest = quota;
  }
  return lowest;
}

std::size_t UsableCpus(const std::string& root) {
  const std::size_t cpus = std::max<std::size_t>(1, CpusInAffinityMask());
  const std::optional<double> quota = ReadCpuQuota(root);
  return quota ? std::min(cpus, static_cast<std::size_t>(std::ceil(*quota))) : cpus;
}

}  // namespace decree::net

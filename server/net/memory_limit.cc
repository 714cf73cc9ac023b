#include "server/net/memory_limit.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "server/net/cgroup.h"
#include "server/node/common/memory_budget.h"

namespace decree {
namespace {

constexpr std::uint64_t kBudgetWithoutSystemInfo = std::uint64_t{1} << 30;
// cgroup v1 shows "no limit" as a number just below 2^63.
constexpr std::uint64_t kMaxByteSize = std::uint64_t{1} << 62;

std::optional<std::uint64_t> LowerLimit(std::optional<std::uint64_t> a,
                                        std::optional<std::uint64_t> b) {
  if (a && b) return std::min(*a, *b);
  return a ? a : b;
}

std::optional<std::uint64_t> ReadRamBytes(const std::string& root) {
  std::ifstream file(root + "/proc/meminfo");
  std::uint64_t kib = 0;
  for (std::string word; file >> word;) {
    if (word == "MemTotal:" && file >> kib) return kib << 10;
  }
  // systemd's ProcSubset=pid hides the file.
  const long pages = file.is_open() ? 0 : sysconf(_SC_PHYS_PAGES);
  if (pages <= 0) return std::nullopt;
  return static_cast<std::uint64_t>(pages) * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
}

// An unlimited cgroup v2 has "max" in its files.
std::optional<std::uint64_t> ReadCgroupLimit(const std::filesystem::path& directory) {
  std::optional<std::uint64_t> lowest;
  for (const char* name : {"memory.max", "memory.high", "memory.limit_in_bytes"}) {
    std::uint64_t bytes = 0;
    std::ifstream file(directory / name);
    if (file >> bytes && bytes < kMaxByteSize) lowest = LowerLimit(lowest, bytes);
  }
  return lowest;
}

}  // namespace

SystemMemory ReadSystemMemory(const std::string& root) {
  SystemMemory system;
  system.ram_bytes = ReadRamBytes(root);
  for (const std::filesystem::path& directory : net::CgroupDirectories("memory", root)) {
    system.cgroup_bytes = LowerLimit(system.cgroup_bytes, ReadCgroupLimit(directory));
  }
  return system;
}

// A cgroup's limit also has to hold the page cache. RAM is shared with other programs as well.
bool HasHugePagePool(const std::string& root) {
  std::error_code absent;
  for (const auto& size :
       std::filesystem::directory_iterator(root + "/sys/kernel/mm/hugepages", absent)) {
    for (const char* const name : {"nr_hugepages", "nr_overcommit_hugepages"}) {
      std::uint64_t pages = 0;
      if (std::ifstream(size.path() / name) >> pages && pages > 0) return true;
    }
  }
  return false;
}

std::uint64_t DefaultMemoryBudget(const SystemMemory& system) {
  std::optional<std::uint64_t> budget;
  if (system.ram_bytes) budget = *system.ram_bytes / 4;
  if (system.cgroup_bytes) budget = LowerLimit(budget, *system.cgroup_bytes / 2);
  return std::max(budget.value_or(kBudgetWithoutSystemInfo) >> 20 << 20, node::kMinMemoryBytes);
}

}  // namespace decree

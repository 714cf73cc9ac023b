#include "server/daemon/memory_limit.h"

#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cmath>
#include <filesystem>
#include <fstream>

#include "server/net/cgroup.h"
#include "server/node/memory_budget.h"

namespace decree {
namespace {

constexpr std::uint64_t kBudgetWithoutSystemInfo = std::uint64_t{1} << 30;
// cgroup v1 shows "no limit" as a number just below 2^63.
constexpr std::uint64_t kMaxByteSize = std::uint64_t{1} << 62;

std::optional<double> BytesPerUnit(std::string unit) {
  for (char& c : unit) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  if (unit.empty() || unit == "b") return 1;
  const std::size_t prefix = std::string_view("kmgt").find(unit.front());
  const std::string suffix = unit.substr(1);
  const bool binary = suffix.empty() || suffix == "i" || suffix == "ib";
  if (prefix == std::string_view::npos || (!binary && suffix != "b")) return std::nullopt;
  return std::pow(binary ? 1024.0 : 1000.0, static_cast<double>(prefix + 1));
}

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

std::optional<std::uint64_t> ParseByteSize(std::string_view text) {
  const std::string digits(text.substr(0, text.find_first_not_of("0123456789.")));
  std::string_view unit = text.substr(digits.size());
  if (unit.starts_with(' ')) unit.remove_prefix(1);
  double number = 0;
  const char* const end = digits.data() + digits.size();
  const auto parsed = std::from_chars(digits.data(), end, number);
  const std::optional<double> scale = BytesPerUnit(std::string(unit));
  if (parsed.ec != std::errc() || parsed.ptr != end || !scale) return std::nullopt;
  if (number * *scale >= static_cast<double>(kMaxByteSize)) return std::nullopt;
  return static_cast<std::uint64_t>(number * *scale);
}

SystemMemory ReadSystemMemory(const std::string& root) {
  SystemMemory system;
  system.ram_bytes = ReadRamBytes(root);
  for (const std::filesystem::path& directory : net::CgroupDirectories("memory", root)) {
    system.cgroup_bytes = LowerLimit(system.cgroup_bytes, ReadCgroupLimit(directory));
  }
  return system;
}

// A cgroup's limit also has to hold the page cache. RAM is shared with other programs as well.
std::uint64_t DefaultMemoryBudget(const SystemMemory& system) {
  std::optional<std::uint64_t> budget;
  if (system.ram_bytes) budget = *system.ram_bytes / 4;
  if (system.cgroup_bytes) budget = LowerLimit(budget, *system.cgroup_bytes / 2);
  return std::max(budget.value_or(kBudgetWithoutSystemInfo) >> 20 << 20, node::kMinMemoryBytes);
}

}  // namespace decree

#include "server/daemon/memory_limit.h"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cmath>
#include <filesystem>
#include <fstream>
#include <sstream>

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

bool ListsMemory(const std::string& comma_separated) {
  return ("," + comma_separated + ",").find(",memory,") != std::string::npos;
}

std::optional<std::uint64_t> ReadRamBytes(const std::string& root) {
  std::ifstream file(root + "/proc/meminfo");
  std::uint64_t kib = 0;
  for (std::string word; file >> word;) {
    if (word == "MemTotal:" && file >> kib) return kib << 10;
  }
  return std::nullopt;
}

// Lines are "ID:CONTROLLERS:PATH". That of cgroup v2 has no controllers.
std::optional<std::filesystem::path> ReadOwnCgroup(const std::string& root, bool v2) {
  std::ifstream file(root + "/proc/self/cgroup");
  std::string id;
  std::string controllers;
  std::string path;
  while (std::getline(file, id, ':') && std::getline(file, controllers, ':') &&
         std::getline(file, path)) {
    if (v2 ? controllers.empty() : ListsMemory(controllers)) return path;
  }
  return std::nullopt;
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

// A line of mountinfo is "ID PARENT DEVICE SUBTREE MOUNT_POINT ... - TYPE SOURCE OPTIONS". In a
// container, the mounted subtree usually starts at the container's own cgroup.
std::optional<std::uint64_t> ReadLimitOfMount(const std::string& root, const std::string& line) {
  std::istringstream fields(line);
  std::string ignored;
  std::string subtree;
  std::string mount_point;
  std::string type;
  std::string options;
  fields >> ignored >> ignored >> ignored >> subtree >> mount_point;
  while (fields >> ignored && ignored != "-") continue;
  fields >> type >> ignored >> options;
  const bool v2 = type == "cgroup2";
  if (!v2 && !(type == "cgroup" && ListsMemory(options))) return std::nullopt;
  const auto cgroup = ReadOwnCgroup(root, v2);
  if (!cgroup) return std::nullopt;
  std::filesystem::path directory = root + mount_point;
  std::optional<std::uint64_t> lowest = ReadCgroupLimit(directory);
  for (const std::filesystem::path& name : cgroup->lexically_relative(subtree)) {
    if (name == "..") break;
    directory /= name;
    lowest = LowerLimit(lowest, ReadCgroupLimit(directory));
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
  std::ifstream mounts(root + "/proc/self/mountinfo");
  for (std::string line; std::getline(mounts, line);) {
    system.cgroup_bytes = LowerLimit(system.cgroup_bytes, ReadLimitOfMount(root, line));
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

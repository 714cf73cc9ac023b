// The value of --memory: its syntax, and its default on this machine.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace decree {

// "512MiB", "1.5 GB", "2g" or a number of bytes. K, M, G and T alone or with "i" or "iB" are powers
// of 1024, and with "B" powers of 1000. Case does not matter.
std::optional<std::uint64_t> ParseByteSize(std::string_view text);

struct SystemMemory {
  std::optional<std::uint64_t> ram_bytes;
  std::optional<std::uint64_t> cgroup_bytes;  // the lowest limit of this cgroup and its ancestors
};
// Reads /proc and the cgroup file systems (v1 and v2) below `root`, which is empty outside tests.
SystemMemory ReadSystemMemory(const std::string& root = {});

// A whole number of MiB, and at least the minimum budget.
std::uint64_t DefaultMemoryBudget(const SystemMemory& system);

}  // namespace decree

// The value of --memory: its syntax, and its default on this machine.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "kv/base/byte_size.h"

namespace decree {

struct SystemMemory {
  std::optional<std::uint64_t> ram_bytes;
  std::optional<std::uint64_t> cgroup_bytes;  // the lowest limit of this cgroup and its ancestors
};
// Reads /proc and the cgroup file systems (v1 and v2) below `root`, which is empty outside tests.
SystemMemory ReadSystemMemory(const std::string& root = {});

// Whether the host sets huge pages aside, or lets programs take some on demand.
bool HasHugePagePool(const std::string& root = {});

// A whole number of MiB, and at least the minimum budget.
std::uint64_t DefaultMemoryBudget(const SystemMemory& system);

}  // namespace decree

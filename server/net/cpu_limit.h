// How many CPUs this process can use.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

namespace decree::net {

// The lowest CPU quota of this cgroup and its ancestors, rounded up to whole CPUs. `root` is
// prepended to all paths, and is empty outside tests.
std::optional<std::size_t> ReadCpuQuota(const std::string& root = {});

// The CPUs in the calling thread's affinity mask, capped by the quota. At least one.
std::size_t UsableCpus(const std::string& root = {});

}  // namespace decree::net

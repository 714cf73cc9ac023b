// How many CPUs this process can use.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

namespace decree::net {

// The lowest CPU quota of this cgroup and its ancestors, in CPUs. `root` is
// prepended to all paths, and is empty outside tests.
std::optional<double> ReadCpuQuota(const std::string& root = {});

// The CPUs in the calling thread's affinity mask, capped by the quota, rounded up. At least one.
std::size_t UsableCpus(const std::string& root = {});

}  // namespace decree::net

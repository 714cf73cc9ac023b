// Finds the cgroups, version 1 or 2, whose limits apply to this process.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace decree::net {

// The directories of this process's cgroup and its visible ancestors, in each hierarchy that may
// have the controller. `root` is prepended to all paths, and is empty outside tests.
std::vector<std::filesystem::path> CgroupDirectories(const std::string& controller,
                                                     const std::string& root);

}  // namespace decree::net

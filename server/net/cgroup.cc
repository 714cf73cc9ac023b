#include "server/net/cgroup.h"

#include <fstream>
#include <optional>
#include <sstream>

namespace decree::net {
namespace {

struct CgroupMount {
  std::string subtree;  // in a container, this usually starts at the container's own cgroup
  std::string mount_point;
  std::string type;
  std::string options;
};

// A line of mountinfo is "ID PARENT DEVICE SUBTREE MOUNT_POINT ... - TYPE SOURCE OPTIONS".
CgroupMount ParseCgroupMount(const std::string& line) {
  std::istringstream fields(line);
  std::string ignored;
  CgroupMount mount;
  fields >> ignored >> ignored >> ignored >> mount.subtree >> mount.mount_point;
  while (fields >> ignored && ignored != "-") continue;
  fields >> mount.type >> ignored >> mount.options;
  return mount;
}

bool ListsController(const std::string& comma_separated, const std::string& controller) {
  return ("," + comma_separated + ",").find("," + controller + ",") != std::string::npos;
}

// Lines are "ID:CONTROLLERS:PATH". That of cgroup v2 has no controllers.
std::optional<std::filesystem::path> ReadOwnCgroup(const std::string& controller,
                                                   const std::string& root, bool v2) {
  std::ifstream file(root + "/proc/self/cgroup");
  std::string id;
  std::string controllers;
  std::string path;
  while (std::getline(file, id, ':') && std::getline(file, controllers, ':') &&
         std::getline(file, path)) {
    if (v2 ? controllers.empty() : ListsController(controllers, controller)) return path;
  }
  return std::nullopt;
}

}  // namespace

std::vector<std::filesystem::path> CgroupDirectories(const std::string& controller,
                                                     const std::string& root) {
  std::vector<std::filesystem::path> directories;
  std::ifstream mounts(root + "/proc/self/mountinfo");
  for (std::string line; std::getline(mounts, line);) {
    const CgroupMount mount = ParseCgroupMount(line);
    const bool v2 = mount.type == "cgroup2";
    const bool v1 = mount.type == "cgroup" && ListsController(mount.options, controller);
    const auto cgroup = v1 || v2 ? ReadOwnCgroup(controller, root, v2) : std::nullopt;
    if (!cgroup) continue;
    directories.emplace_back(root + mount.mount_point);
    for (const std::filesystem::path& name : cgroup->lexically_relative(mount.subtree)) {
      if (name == "..") break;
      directories.push_back(directories.back() / name);
    }
  }
  return directories;
}

}  // namespace decree::net

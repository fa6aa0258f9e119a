#include "base/cgroup.h"

#include <algorithm>
#include <fstream>

namespace cobnut {
namespace {

// In a container the path may be that of the host, which is not there. The directories up to the
// one that is mounted include the container's own all the same.
void add_with_parents(const std::string& mount, std::string group,
                      std::vector<std::string>& directories) {
  for (;;) {
    while (group.ends_with('/')) group.pop_back();
    directories.push_back(mount + group);
    if (group.empty()) return;
    group.resize(std::min(group.rfind('/'), group.size()));
  }
}

bool has_name(const std::string& names, Bytes name) {  // "cpu,cpuacct" has "cpu"
  return ("," + names + ",").find("," + std::string(name) + ",") != std::string::npos;
}

}  // namespace

// A line of /proc/self/cgroup is "4:cpu,cpuacct:/path", or "0::/path" for version 2.
CgroupDirectories cgroup_directories(const std::string& root, Bytes controller) {
  const std::string mount = root + "/sys/fs/cgroup";
  std::ifstream groups(root + "/proc/self/cgroup");
  CgroupDirectories directories;
  for (std::string line; std::getline(groups, line);) {
    const size_t first = line.find(':');
    const size_t second = line.find(':', first + 1);
    if (first == std::string::npos || second == std::string::npos) continue;
    const std::string controllers = line.substr(first + 1, second - first - 1);
    const std::string group = line.substr(second + 1);
    if (controllers.empty())
      add_with_parents(mount, group, directories.version2);
    else if (has_name(controllers, controller))
      add_with_parents(mount + "/" + std::string(controller), group, directories.version1);
  }
  return directories;
}

}  // namespace cobnut

// The cgroups (version 1 or 2) that limit the process, such as those of a container.
#pragma once

#include <string>
#include <vector>

#include "base/bytes.h"

namespace cobnut {

// The directories of the process's cgroups and of all above them that may limit what `controller`
// ("cpu", "memory") controls.
struct CgroupDirectories {
  std::vector<std::string> version1, version2;
};
// `root` goes before /proc and /sys, for tests.
CgroupDirectories cgroup_directories(const std::string& root, Bytes controller);

}  // namespace cobnut

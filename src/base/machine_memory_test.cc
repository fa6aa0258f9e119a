#include "base/machine_memory.h"

#include <doctest/doctest.h>

#include "base/testing/test_system_root.h"

namespace cobnut {
TEST_CASE("cgroup version 2: the lowest limit on the way up counts") {
  const SystemRoot root;
  CHECK(cgroup_memory_limit(root.path()) == UINT64_MAX);
  root.write("/proc/self/cgroup", "0::/system.slice/cobnut.service\n");
  root.write("/sys/fs/cgroup/system.slice/cobnut.service/memory.max", "max\n");
  CHECK(cgroup_memory_limit(root.path()) == UINT64_MAX);
  root.write("/sys/fs/cgroup/system.slice/memory.max", "2000000\n");
  CHECK(cgroup_memory_limit(root.path()) == 2'000'000);
  root.write("/sys/fs/cgroup/system.slice/cobnut.service/memory.max", "1000000\n");
  CHECK(cgroup_memory_limit(root.path()) == 1'000'000);
  root.write("/sys/fs/cgroup/system.slice/cobnut.service/memory.high", "max\n");
  root.write("/sys/fs/cgroup/system.slice/memory.high", "900000\n");
  CHECK(cgroup_memory_limit(root.path()) == 900'000);
}

TEST_CASE("cgroup version 1: also where the path is that of the host") {
  const SystemRoot root;
  root.write("/proc/self/cgroup", "9:cpu,cpuacct:/docker/ab\n4:memory:/docker/ab\n0::/\n");
  root.write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "300000000\n");
  CHECK(cgroup_memory_limit(root.path()) == 300'000'000);
  root.write("/sys/fs/cgroup/memory/docker/ab/memory.limit_in_bytes", "200000000\n");
  CHECK(cgroup_memory_limit(root.path()) == 200'000'000);
  root.write("/sys/fs/cgroup/memory/memory.stat",
             "cache 0\nhierarchical_memory_limit 100000000\nhierarchical_memsw_limit 1\n");
  CHECK(cgroup_memory_limit(root.path()) == 100'000'000);
}

TEST_CASE("there is some memory") { CHECK(available_memory() > 1'000'000); }

}  // namespace cobnut

#include "config/loop_count.h"

#include <doctest/doctest.h>

#include <cmath>

#include "base/testing/test_system_root.h"

namespace cobnut {

TEST_CASE("threads: a small maxmemory lowers only the default") {
  CHECK(loop_count(0, 64, 0) == 64);
  CHECK(loop_count(0, 64, 100 << 20) == 25);
  CHECK(loop_count(0, 64, 1 << 20) == 4);
  CHECK(loop_count(0, 2, 1 << 20) == 2);
  CHECK(loop_count(64, 2, 1 << 20) == 64);
}

TEST_CASE("cgroup version 2: the lowest number of CPUs on the way up counts") {
  const SystemRoot root;
  CHECK(std::isinf(cgroup_cpus(root.path())));
  root.write("/proc/self/cgroup", "0::/system.slice/cobnut.service\n");
  root.write("/sys/fs/cgroup/system.slice/cobnut.service/cpu.max", "max 100000\n");
  CHECK(std::isinf(cgroup_cpus(root.path())));
  root.write("/sys/fs/cgroup/system.slice/cpu.max", "400000 100000\n");
  CHECK(cgroup_cpus(root.path()) == 4);
  root.write("/sys/fs/cgroup/system.slice/cobnut.service/cpu.max", "75000 50000\n");
  CHECK(cgroup_cpus(root.path()) == 1.5);
}

TEST_CASE("cgroup version 1: the CPU quota counts, also where the path is that of the host") {
  const SystemRoot root;
  root.write("/proc/self/cgroup", "9:cpu,cpuacct:/docker/ab\n4:memory:/docker/ab\n0::/\n");
  root.write("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1\n");
  root.write("/sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000\n");
  CHECK(std::isinf(cgroup_cpus(root.path())));
  root.write("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "200000\n");
  CHECK(cgroup_cpus(root.path()) == 2);
  root.write("/sys/fs/cgroup/cpu/docker/ab/cpu.cfs_quota_us", "50000\n");
  root.write("/sys/fs/cgroup/cpu/docker/ab/cpu.cfs_period_us", "100000\n");
  CHECK(cgroup_cpus(root.path()) == 0.5);
}

TEST_CASE("there is at least one CPU") { CHECK(available_cpus() >= 1); }

}  // namespace cobnut

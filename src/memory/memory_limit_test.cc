#include "memory/memory_limit.h"

#include <doctest/doctest.h>

#include "base/testing/test_system_root.h"

namespace cobnut {

TEST_CASE(
    "under a limit of cgroup version 2, the kernel's memory that cannot be reclaimed counts") {
  const SystemRoot root;
  root.write("/proc/self/cgroup", "0::/pod\n");
  root.write("/sys/fs/cgroup/pod/memory.stat",
             "anon 7\nfile 7\nkernel 7\nkernel_stack 1000\npagetables 200\nsec_pagetables 7\n"
             "sock 30000\nslab_reclaimable 7\nslab_unreclaimable 40\n");
  CHECK(CgroupKernelMemory(root.path()).bytes() == 0);
  root.write("/sys/fs/cgroup/pod/memory.max", "1000000\n");
  CHECK(CgroupKernelMemory(root.path()).bytes() == 31'240);
}

TEST_CASE("memory limit: 75 % fit into any limit, and 96 % into none") {
  for (uint64_t bytes = 1'000'003; bytes < uint64_t{1} << 44; bytes += bytes / 3) {
    for (const bool is_of_cgroup : {false, true}) {
      const MemoryLimit limit{bytes, is_of_cgroup};
      CHECK(!check_maxmemory(bytes / 100 * 75, limit));
      CHECK(check_maxmemory(bytes / 100 * 96, limit));
      CHECK(check_maxmemory(UINT64_MAX, limit));
      CHECK(check_maxmemory(0, limit).has_value() == is_of_cgroup);
      CHECK(!check_resident_memory(bytes / 100 * 94, limit));
      CHECK(check_resident_memory(bytes / 100 * 96, limit));
    }
  }
}

}  // namespace cobnut

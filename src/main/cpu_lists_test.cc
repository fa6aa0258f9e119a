#include "main/cpu_lists.h"

#include <doctest/doctest.h>

namespace cobnut {
namespace {

std::string cpus_in(Bytes list) {
  const std::optional<cpu_set_t> cpus = parse_cpu_list(list);
  if (!cpus) return "malformed";
  std::string text;
  for (int cpu = 0; cpu < CPU_SETSIZE; cpu++) {
    if (CPU_ISSET(cpu, &*cpus)) text += std::to_string(cpu) + " ";
  }
  return text;
}

TEST_CASE("lists of CPUs have numbers, ranges and steps") {
  CHECK(cpus_in("3") == "3 ");
  CHECK(cpus_in("0,2-3,8-15:3") == "0 2 3 8 11 14 ");
  CHECK(cpus_in(" 1, 01 - 2 ") == "1 2 ");
  CHECK(cpus_in("1022-4294967295") == "1022 1023 ");
  CHECK(cpus_in("1-9:4294967295") == "1 ");
  for (const Bytes list :
       {"", "a", "1,", ",1", "-1", "1-", "3-1", "0-3:0", "0-3:", "1:2", "1 2", "0x3", "4294967296"})
    CHECK(cpus_in(list) == "malformed");
}

}  // namespace
}  // namespace cobnut

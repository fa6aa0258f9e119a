#include "cluster/runtime/local_copy.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace cobnut::cluster {
namespace {

std::string node_named(char letter) { return std::string(40, letter); }

// The replicas b, c and so on have kept these offsets. The list has the master a, and b to d.
std::string spares_after(const std::vector<int64_t>& kept, const std::string& spares,
                         size_t backup_count = 1) {
  CopyList list{.backup_count = backup_count};
  for (const char letter : {'a', 'b', 'c', 'd'}) list.copies.emplace_back(node_named(letter));
  std::vector<replication::CopyReport> reports(kept.size());
  std::vector<replication::LinkedCopy> copies;
  copies.reserve(kept.size());
  for (size_t i = 0; i < kept.size(); i++) {
    const auto letter = static_cast<char>('b' + i);
    reports[i] = {.node = node_named(letter), .kept = kept[i]};
    copies.push_back({.report = &reports[i], .is_spare = spares.find(letter) != std::string::npos});
  }
  choose_spares(copies, list);
  std::string chosen;
  for (const replication::LinkedCopy& copy : copies) {
    if (copy.is_spare) chosen += copy.report->node[0];
  }
  std::ranges::sort(chosen);
  return chosen;
}

TEST_CASE("spares: a spare takes the place of a replica only when it has acknowledged more") {
  CHECK(spares_after({10, 5}, "") == "c");
  CHECK(spares_after({10, 10}, "b") == "b");
  CHECK(spares_after({10, 10}, "c") == "c");
  CHECK(spares_after({10, 11}, "c") == "b");
}

TEST_CASE("spares: replies keep all their backups") {
  CHECK(spares_after({10}, "b").empty());
  CHECK(spares_after({10, 5, 7}, "cd", 2) == "c");
  CHECK(spares_after({10, 5, 7, 99}, "e") == "cd");  // The list lacks e.
}

}  // namespace
}  // namespace cobnut::cluster

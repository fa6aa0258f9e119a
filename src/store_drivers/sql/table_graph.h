// How a change of one table spreads to other tables. Pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace cobnut::store_drivers {

class TableGraph {
 public:
  using Names = std::set<std::string>;

  // A fact is one of these. A trigger or a rule has kAnyTable as its child.
  //   cascade  a delete in `table` deletes rows of `child`
  //   set      a delete updates them
  //   update   an update updates them
  //   part     `child` is a partition of `table`, or inherits from it
  void add(const std::string& fact, const std::string& table, const std::string& child) {
    children_[{fact, table}].push_back(child);
  }

  Names with_parts(const std::string& table) const { return closure({table}, {"part"}); }
  // It has `table` itself only if the delete of one row can change another one there.
  Names reached_by_delete(const std::string& table) const;

 private:
  Names children(const Names& tables, const char* fact) const;
  Names closure(Names tables, std::initializer_list<const char*> facts) const;

  std::map<std::pair<std::string, std::string>, std::vector<std::string>> children_;
};

}  // namespace cobnut::store_drivers

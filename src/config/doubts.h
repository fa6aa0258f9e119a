// The options and maps whose intended value is unknown, because a line about them has an error.
// They keep an earlier value or their default. A check that relied on that value would report a
// second error for the same mistake, so it is left out. One thread.
#pragma once

#include <functional>
#include <initializer_list>
#include <set>
#include <string>

#include "base/bytes.h"

namespace cobnut {

class Doubts {
 public:
  // A misspelled name stands for the nearest option, if there is one.
  void add_option(Bytes written_name);
  void add_map(Bytes name) { maps_.emplace(name); }
  void add_all() { has_all_ = true; }  // for text that may have set anything

  // Whether an option is in doubt whose name matches one of these glob patterns.
  bool has_option(std::initializer_list<Bytes> patterns) const;
  bool has_map(Bytes name) const { return has_all_ || maps_.contains(name); }
  bool empty() const { return !has_all_ && options_.empty() && maps_.empty(); }

 private:
  bool has_all_ = false;
  std::set<Bytes> options_;  // names in the table of options
  std::set<std::string, std::less<>> maps_;
};

}  // namespace cobnut

// FlagTaker takes the flags of an action out of the command line, so that only options remain. No
// problem repeats a value, which may hold a password.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace cobnut {

struct Flag {
  std::string name;  // without its dashes
  std::vector<std::string> values;
};

struct FlagTaker {
  std::string value_of(const std::string& name);  // It is empty if the flag is not there.
  bool has(const std::string& name);
  std::optional<int64_t> number_of(const std::string& name, int64_t least);
  // Refuses the flags that were taken since the last call, unless their condition holds.
  void require(bool condition, const std::string& flag);
  void refuse(const std::string& name, const std::string& why);

  std::vector<Flag>& flags;
  std::vector<std::string>& problems;
  std::vector<std::string> taken = {};
};

}  // namespace cobnut

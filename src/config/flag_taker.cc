#include "config/flag_taker.h"

#include "base/numbers.h"
#include "base/text.h"
#include "config/option_table.h"

namespace cobnut {

std::string FlagTaker::value_of(const std::string& name) {
  std::string value;
  const size_t count = std::erase_if(flags, [&](const Flag& flag) {
    if (flag.name == name) value = join(flag.values, " ");
    return flag.name == name;
  });
  if (count > 0 && (value.empty() || value.starts_with("--"))) refuse(name, "needs a value");
  if (count > 0) taken.push_back("--" + name);
  return value;
}

bool FlagTaker::has(const std::string& name) {
  const size_t count = std::erase_if(flags, [&](const Flag& flag) {
    if (flag.name == name && !flag.values.empty()) refuse(name, "takes no value");
    return flag.name == name;
  });
  if (count > 0) taken.push_back("--" + name);
  return count > 0;
}

std::optional<int64_t> FlagTaker::number_of(const std::string& name, int64_t least) {
  constexpr int64_t kNumberMax = 1'000'000'000;
  const std::string text = value_of(name);
  const int64_t number = parse_int(text).value_or(-1);
  if (number >= least && number <= kNumberMax) return number;
  if (!text.empty()) refuse(name, "needs a number from " + to_text(least) + " to 1000000000");
  return std::nullopt;
}

void FlagTaker::require(bool condition, const std::string& flag) {
  if (!condition && !taken.empty())
    problems.push_back(join(taken, ", ") + (taken.size() == 1 ? " needs " : " need ") + flag);
  taken.clear();
}

void FlagTaker::refuse(const std::string& name, const std::string& why) {
  problems.push_back("--" + name + ": " + why);
}

}  // namespace cobnut

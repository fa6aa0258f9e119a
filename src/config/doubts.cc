#include "config/doubts.h"

#include <algorithm>

#include "base/text.h"
#include "config/option_table.h"

namespace cobnut {

void Doubts::add_option(Bytes written_name) {
  const Option* option = find_option(written_name);
  if (option == nullptr) {
    const std::string full_name = nearest_option(written_name);
    option = find_option(Bytes(full_name).substr(full_name.find('.') + 1));
  }
  if (option != nullptr) options_.insert(option->name);
}

bool Doubts::has_option(std::initializer_list<Bytes> patterns) const {
  const auto is_meant = [&](Bytes name) {
    return std::ranges::any_of(patterns, [&](Bytes pattern) { return glob_match(pattern, name); });
  };
  return has_all_ || std::ranges::any_of(options_, is_meant);
}

}  // namespace cobnut

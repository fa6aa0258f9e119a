#include "main/process_title.h"

#include <algorithm>
#include <cstring>

#include "base/bytes.h"
#include "base/text.h"
#include "config/map_lines.h"
#include "config/option_table.h"
#include "config/user_lines.h"

namespace cobnut {
namespace {

// A map has a store's address and headers, and a command's new name serves as a password.
bool flag_takes_secrets(Bytes name) {
  for (const Bytes directive : {kUserDirective, kMapDirective, Bytes("rename-command")}) {
    if (equal_ignore_case(name, directive)) return true;
  }
  const Option* const option = find_option(name);
  return option != nullptr && option->secret;
}

bool is_url_with_secret(Bytes text) {
  return text.contains("://") && text.find_first_of("@?") != Bytes::npos;
}

}  // namespace

// It knows each way to write a flag (config/flags.cc), and hides too much where it is in doubt.
void hide_secret_arguments(std::span<char* const> arguments) {
  bool is_in_secret = false, value_follows = false;
  for (char* const argument : arguments) {
    const Bytes text = argument;
    const bool has_dashes = text.starts_with("--");
    size_t value_at = 0;
    if (!is_in_secret || (has_dashes && !value_follows)) {  // The first flag needs no dashes.
      const size_t name_at = has_dashes ? 2 : 0;
      const size_t name_end = std::min(text.find_first_of(" \t="), text.size());
      is_in_secret = flag_takes_secrets(text.substr(name_at, name_end - name_at));
      value_follows = name_end == text.size();
      if (has_dashes || is_in_secret) value_at = std::min(name_end + 1, text.size());
    } else {
      value_follows = false;
    }
    if (is_in_secret || is_url_with_secret(text.substr(value_at)))
      memset(argument + value_at, '*', text.size() - value_at);
  }
}

}  // namespace cobnut

#include "config/config_command.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <optional>

#include "base/files.h"
#include "base/text.h"
#include "config/implied.h"
#include "config/map_fields.h"
#include "config/option_checks.h"
#include "config/option_table.h"

namespace cobnut {
namespace {

// Why the option cannot be set at all, in Redis's words. Our own start-only options accept the
// value that they have already, because tools write back all that CONFIG GET shows, except options
// that Redis refuses.
Bytes not_settable(const Options& options, const Option& option, Bytes value, bool may_guarded) {
  if (!option.is_settable()) {
    Options changed = options;
    const bool same = option.ours && !set_option_text(changed, option, value) &&
                      option_text(changed, option) == option_text(options, option);
    if (!same) return "can't set immutable config";
  }
  return option.guarded && !may_guarded ? Bytes("can't set protected config") : Bytes();
}

// The name in the table that was meant. Error texts hold it where Redis looks at values; before
// that, the name as it was written.
Bytes name_in_table(const Option& option, Bytes written) {
  return equal_ignore_case(option.name, written) ? option.name : option.alias;
}

struct Change {
  const Option* option;
  Bytes name, value;
};

// The first change after which the maps do not fit. REQUIRES: they do not fit after all changes.
Bytes change_against_maps(Options options, std::span<const Change> changes) {
  for (const Change& change : changes) {
    const bool is_set = !set_option_text(options, *change.option, change.value);
    if (is_set && !check_maps(options).ok()) return change.name;
  }
  return {};
}

}  // namespace

Error config_set_failed(Bytes name, Bytes why) {
  return Error{"ERR CONFIG SET failed (possibly related to argument '" + std::string(name) +
               "') - " + std::string(why)};
}

std::vector<std::pair<std::string, std::string>> config_get(const Options& options, Bytes pattern) {
  std::vector<std::pair<std::string, std::string>> found;
  if (const Option* const named = find_option(pattern)) {
    found.emplace_back(name_in_table(*named, pattern), option_text(options, *named));
    return found;
  }
  for (const Option& option : option_table()) {
    if (option.hidden) continue;
    for (const Bytes name : {option.name, option.alias}) {
      if (!name.empty() && glob_match(pattern, name, true))
        found.emplace_back(name, option_text(options, option));
    }
  }
  return found;
}

Status config_set(Options& options, std::span<const ConfigPair> pairs, bool may_guarded) {
  std::vector<Change> changes;
  for (const auto& [written, value] : pairs) {
    const Option* option = find_option(written);
    if (option == nullptr) {
      return Error{"ERR Unknown option or number of arguments for CONFIG SET - '" +
                   std::string(written) + "'"};
    }
    const Bytes name = name_in_table(*option, written);
    const Bytes wrong = not_settable(options, *option, value, may_guarded);
    if (!wrong.empty()) return config_set_failed(written, wrong);
    if (std::ranges::any_of(changes, [&](const Change& change) { return change.name == name; }))
      return config_set_failed(written, "duplicate parameter");
    changes.push_back({option, name, value});
  }
  Options changed = options;
  for (const Change& change : changes) {
    if (std::optional<ValueError> wrong = set_option_text(changed, *change.option, change.value))
      return config_set_failed(change.name, wrong->redis);
  }
  for (const Change& change : changes) {
    const Bytes refused = option_refused(changed, *change.option);
    if (!refused.empty()) return config_set_failed(change.name, refused);
    if (std::ranges::count(tls_rows(), change.name, &Option::name) > 0) changed.tls_version++;
  }
  follow_implied(options, changed);
  if (const Status fit = check_maps(changed); !fit.ok())
    return config_set_failed(change_against_maps(options, changes), fit.error());
  options = std::move(changed);
  return Ok{};
}

Status enter_directory(Options& options) {
  std::string path;
  if (chdir(options.dir.c_str()) == 0) path = current_directory();
  if (path.empty()) return Error{std::string(strerror(errno))};
  options.dir = std::move(path);
  return Ok{};
}

std::string newly_without_effect(const Options& before, const Options& changed,
                                 std::span<const ConfigPair> pairs) {
  std::vector<const Option*> rows;
  for (const auto& [name, value] : pairs) {
    const Option* const option = find_option(name);
    if (!option->missing.empty() && option_is_default(before, *option) &&
        !option_is_default(changed, *option) && std::ranges::count(rows, option) == 0)
      rows.push_back(option);
  }
  std::ranges::sort(rows);
  return join(rows, ", ", [](const Option* option) { return option->name; });
}

}  // namespace cobnut

#include "config/redis_conf.h"

#include <glob.h>

#include <algorithm>

#include "base/format.h"
#include "base/modules.h"
#include "base/numbers.h"
#include "base/quoting.h"
#include "base/text.h"
#include "config/config_file.h"
#include "config/lookalikes.h"
#include "config/map_lines.h"
#include "config/option_checks.h"
#include "config/user_lines.h"

namespace cobnut {
namespace {

constexpr int kIncludesMax = 16;  // files that include each other in a circle end here

// The files that `name` stands for, sorted. A pattern may match none.
std::vector<std::string> files_of(const std::string& path) {
  if (path.find_first_of("*?[") == std::string::npos) return {path};
  std::vector<std::string> paths;
  glob_t found{};
  if (glob(path.c_str(), 0, nullptr, &found) == 0)
    paths.assign(found.gl_pathv, found.gl_pathv + found.gl_pathc);
  globfree(&found);
  return paths;
}

void include(const std::string& name, const Setting& written, ConfigLoader& loader) {
  if (loader.depth >= kIncludesMax) {
    loader.problems.push_back(
        written.message(formatted("files include each other more than {} deep", kIncludesMax)));
    return;
  }
  const std::vector<std::string> paths = files_of(loader.path(name));
  if (paths.empty()) loader.notes.push_back(written.message("no file matches the pattern"));
  loader.depth++;
  for (const std::string& file : paths) read_config_file(file, loader, written.message(""));
  loader.depth--;
}

// "port=6379" and "port: 6379", as other formats write it, and a blank that does not break lines.
std::string known_before_sign(Bytes name) {
  const size_t end = std::min(name.find_first_of("=:"), name.find(kUnbrokenBlank));
  if (end == Bytes::npos || end == 0) return {};
  const Bytes known = name.substr(0, end);
  const bool is_directive = known == kUserDirective || known == kMapDirective ||
                            known == "include" || known == "rename-command";
  return std::string(is_directive || find_option(known) != nullptr ? known : Bytes());
}

std::string unknown_option(const std::string& name, Setting::Syntax syntax) {
  for (size_t at = 0; at < name.size() && syntax != Setting::Syntax::kFlag; at++) {
    if (const Lookalike* found = lookalike_at(Bytes(name).substr(at))) return advice_for(*found);
  }
  if (const std::string known = known_before_sign(name); !known.empty())
    return known + "...: write " + known + ", a blank and the value";
  const bool flag = syntax == Setting::Syntax::kFlag;
  const std::string shown = "unknown option " + std::string(flag ? "--" : "") + name;
  const std::string near = did_you_mean(name, flag ? NameForm::kFlag : NameForm::kShort);
  if (!near.empty()) return shown + near;
  if (name.find('.') != std::string::npos)
    return shown + ": it belongs to a module, and no module can be loaded; delete the line";
  return shown + (flag ? "; --help all lists them" : "; delete the line");
}

// Why the values cannot be those of the option, as far as their number tells, or empty.
std::string wrong_values(const Option& option, std::span<const std::string> values) {
  const bool may_be_bare = option.name == "save";  // the same as `save ""`, also for Redis
  if (values.empty()) return may_be_bare ? "" : "needs a value: " + option_allowed(option);
  if (values.size() == 1) return {};
  if (values[0] == "=" || values[0] == ":")
    return "write a blank between the name and the value, and no " + values[0];
  const auto comment =
      std::ranges::find_if(values, [](const std::string& value) { return value.starts_with('#'); });
  if (comment != values.end()) return "a comment needs a line of its own";
  if (option.is_multi_arg) return {};
  return option_allowed(option) == "text" ? "takes one value: put a text with blanks in quotes"
                                          : "takes one value";
}

void set_from_args(const Option& option, const std::vector<std::string>& values, Setting written,
                   ConfigLoader& loader) {
  const std::string text = join(values, " ");
  if (!text.empty()) written.text += must_hide_value(option, text) ? " (hidden)" : " " + text;
  const std::string wrong = wrong_values(option, values);
  if (wrong.empty()) return loader.set(option, text, std::move(written));
  loader.problems.push_back(written.message(wrong));
  loader.doubts.add_option(option.name);
}

// A flag overrides a file, as for options. CONFIG REWRITE may have written its user there.
void add_user(const std::vector<std::string>& values, Setting written, ConfigLoader& loader) {
  constexpr auto kFlag = Setting::Syntax::kFlag;
  if (written.syntax == kFlag) {
    std::erase_if(loader.users, [&](const UserSetting& user) {
      return user.name == values[0] && user.written.syntax != kFlag;
    });
  }
  written.text += " " + values[0].substr(0, values[0].find(' '));  // rules may hold passwords
  loader.users.push_back({values[0], {values.begin() + 1, values.end()}, std::move(written)});
}

void read_line(Bytes line, const std::string& place, ConfigLoader& loader) {
  constexpr auto kSyntax = Setting::Syntax::kRedisConf;
  const auto split = split_quoted(line);
  if (!split) {
    const std::string name(line.substr(0, line.find_first_of(" \t\"'")));
    loader.doubts.add_option(name);
    return loader.problems.push_back(Setting{kSyntax, place, name}.message(
        "the quotes do not balance: put the value in \"...\", and write \\\" for a quote in it"));
  }
  if (split->empty()) return;
  if (!is_utf8(line))
    loader.notes.push_back(
        place + ": the line is not UTF-8, and neither is its value: save the file as UTF-8");
  read_arguments(to_lower(split->front()), {split->begin() + 1, split->end()}, kSyntax, place,
                 loader);
}

// Returns why a module that Redis 8 or Valkey ships is not loaded. It is empty for other modules.
Bytes why_not_loaded(Bytes module_path) {
  const std::string file = to_lower(module_path.substr(module_path.rfind('/') + 1));
  const auto is_named = [&](Bytes part) { return file.find(part) != std::string::npos; };
  for (const BuiltInModule& module : kBuiltInModules) {
    if (std::ranges::any_of(module.files, is_named))
      return "JSON, Bloom filters and search are built in";
  }
  return is_named("redistimeseries") ? "there are no time series, so TS commands fail" : "";
}

}  // namespace

void read_arguments(const std::string& name, const std::vector<std::string>& values,
                    Setting::Syntax syntax, const std::string& place, ConfigLoader& loader) {
  Setting written{syntax, place, (syntax == Setting::Syntax::kFlag ? "--" : "") + name};
  const auto fail = [&](Bytes why) { loader.problems.push_back(written.message(why)); };
  if (const Option* option = find_option(name))
    return set_from_args(*option, values, std::move(written), loader);
  if (equal_ignore_case(name, "include")) {
    if (values.size() != 1) return fail("takes one value: a file, or a pattern with *");
    written.text += " " + values[0];
    return include(values[0], written, loader);
  }
  if (equal_ignore_case(name, "rename-command")) {
    if (values.size() != 2) return fail("takes two values: a command and its new name, or \"\"");
    written.text += " " + values[0];
    return loader.rename(values[0], values[1], written);
  }
  if (equal_ignore_case(name, kUserDirective)) {
    if (values.empty()) return fail("takes a name, and then its rules");
    return add_user(values, std::move(written), loader);
  }
  if (equal_ignore_case(name, kMapDirective))
    return read_map_args(values, std::move(written), loader);
  if (equal_ignore_case(name, "loadmodule") && !values.empty()) {
    if (const std::string why(why_not_loaded(values[0])); !why.empty()) {
      written.text += " " + values[0];
      return loader.notes.push_back(
          written.message("has no effect, nor have its arguments: " + why));
    }
  }
  const Directive* directive = find_directive(name);
  if (directive == nullptr) {
    loader.problems.push_back(place + (place.empty() ? "" : ": ") + unknown_option(name, syntax));
    const std::string known = known_before_sign(name);
    loader.doubts.add_option(known.empty() ? name : known);
  } else if (directive->refused) {
    fail(refusal(*directive, syntax));
  } else {
    loader.notes.push_back(written.message("has no effect: " + std::string(directive->why)));
  }
}

void read_redis_conf(Bytes text, const std::string& path, ConfigLoader& loader) {
  for (size_t number = 1; !text.empty(); number++) {
    const Bytes line = trimmed(take_until(text, '\n'));
    if (!line.empty() && line[0] != '#') read_line(line, formatted("{}:{}", path, number), loader);
  }
}

const Option* redis_conf_option(Bytes line) {
  line = trimmed(line);
  if (line.empty() || line[0] == '#') return nullptr;
  const auto words = split_quoted(line);
  return words && !words->empty() ? find_option(words->front()) : nullptr;
}

std::string conf_word(Bytes word) {
  const bool is_plain = std::ranges::all_of(
      word, [](char c) { return c > ' ' && c <= '~' && c != '"' && c != '\''; });
  return is_plain && !word.empty() ? std::string(word) : in_quotes(word);
}

std::string size_with_unit(Bytes digits) {
  const uint64_t bytes = parse_uint(digits).value_or(0);
  for (const auto& [name, shift] :
       {std::pair("gb", 30), std::pair("mb", 20), std::pair("kb", 10)}) {
    if (bytes != 0 && bytes % (1ull << shift) == 0) return std::to_string(bytes >> shift) + name;
  }
  return std::string(digits);
}

std::string redis_conf_line(const Options& options, const Option& option) {
  const std::string name(option.name), text = option_file_text(options, option);
  if (option.is_limit()) {
    std::string lines;
    const std::vector<std::string> words = split_words(text);
    for (size_t i = 0; i + 3 < words.size(); i += 4) {
      lines += (lines.empty() ? "" : "\n") + name + " " + words[i] + " " +
               size_with_unit(words[i + 1]) + " " + size_with_unit(words[i + 2]) + " " +
               words[i + 3];
    }
    return lines;
  }
  if (option.unit == OptionUnit::kMemory) return name + " " + size_with_unit(text);
  if (text.empty() && option.name == "replicaof") return name + " no one";  // as Redis reads it
  const bool is_text = std::holds_alternative<std::string Options::*>(option.field) ||
                       option.is_stored(StoredKind::kText);
  const bool bare = !text.empty() && (option.is_multi_arg || !is_text || !option.names.empty());
  return name + " " + (bare ? text : in_quotes(text));
}

}  // namespace cobnut

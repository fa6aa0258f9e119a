#include "config/toml.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/numbers.h"
#include "base/quoting.h"
#include "base/text.h"
#include "config/lookalikes.h"
#include "config/map_fields.h"
#include "config/map_lines.h"
#include "config/option_checks.h"
#include "config/option_table.h"
#include "config/toml_lines.h"
#include "config/toml_parser.h"
#include "config/user_lines.h"

namespace cobnut {
namespace {

constexpr std::string_view kRenameCommand = "rename-command";  // a table: flushall = ""
constexpr Bytes kMapIsTable = "each map is one table with its name, such as [map.\"session:*\"]";
constexpr int kCorrectionsMax = 50;  // lines that are told and corrected, each by parsing again

std::string toml_type_name(const toml::node& node) {
  switch (node.type()) {
    case toml::node_type::table:
      return "a table";
    case toml::node_type::array:
      return "an array";
    case toml::node_type::string:
      return "a string";
    case toml::node_type::integer:
      return "an integer";
    case toml::node_type::floating_point:
      return "a number with a point";
    case toml::node_type::boolean:
      return "a boolean";
    default:
      return "a date or time";
  }
}

// The value as it might stand in the file, for messages.
std::string shown(const toml::node& node) {
  if (const auto* text = node.as_string()) return '"' + text->get() + '"';
  if (const auto* number = node.as_integer()) return std::to_string(number->get());
  if (const auto* yes = node.as_boolean()) return yes->get() ? "true" : "false";
  if (const auto* real = node.as_floating_point()) return format_double(real->get());
  if (const auto* array = node.as_array())
    return "[" + join(*array, ", ", [](const toml::node& item) { return shown(item); }) + "]";
  return toml_type_name(node);
}

std::optional<std::string> list_text(const toml::array& array) {
  std::vector<std::string> words;
  for (const toml::node& node : array) {
    const auto* text = node.as_string();
    if (text == nullptr) return std::nullopt;
    words.push_back(text->get());
  }
  return join(words, " ");
}

// An option of several words is a string or an array of strings.
bool takes_toml_array(const Option& option) { return option.is_list() || option.is_multi_arg; }

// The value as redis.conf writes it; nullopt: not of the option's type.
std::optional<std::string> redis_text(const Option& option, const toml::node& node) {
  if (const auto* yes = node.as_boolean()) {
    if (!option.is_bool() && !std::ranges::contains(option.names, "yes")) return std::nullopt;
    return yes->get() ? "yes" : "no";
  }
  if (const auto* number = node.as_integer()) {
    if (!option.is_number()) return std::nullopt;
    return std::to_string(number->get());
  }
  if (const auto* real = node.as_floating_point()) {
    if (!option.is_real()) return std::nullopt;
    return format_double(real->get());
  }
  if (const auto* text = node.as_string()) {
    const bool quoted =
        !option.is_bool() && (!option.is_number() || option.unit == OptionUnit::kMemory);
    return quoted ? std::optional(text->get()) : std::nullopt;
  }
  if (const auto* array = node.as_array()) {
    return takes_toml_array(option) ? list_text(*array) : std::nullopt;
  }
  return std::nullopt;
}

// The same for a field of a map.
std::optional<std::string> redis_text(const MapField& field, const toml::node& node) {
  if (const auto* text = node.as_string()) return text->get();
  if (const auto* number = node.as_integer()) return std::to_string(number->get());
  if (const auto* yes = node.as_boolean(); yes != nullptr && field.is_bool())
    return yes->get() ? "yes" : "no";
  return std::nullopt;
}

std::string toml_allowed(const Option& option) {
  if (option.is_bool()) return "true or false";
  if (option.is_list()) return "an array of strings";
  if (option.is_number()) return option_allowed(option);
  if (option.is_multi_arg) return "a string or an array of strings: " + option_allowed(option);
  return "a string: " + option_allowed(option);
}

// toml++ gives a table's keys in the order of their names: they are read in that of the lines.
struct TomlEntry {
  std::string table, key;  // no table: a key of the root
  toml::source_position at;
  const toml::node* node;
};

void sort_by_position(std::vector<TomlEntry>& entries) {
  std::ranges::sort(entries, {}, [](const TomlEntry& entry) {
    return std::pair(entry.at.line, entry.at.column);
  });
}

void add_entries(const std::string& name, const toml::table& table,
                 std::vector<TomlEntry>& entries) {
  for (const auto& [key, value] : table)
    entries.push_back({name, std::string(key.str()), key.source().begin, &value});
}

// The second table also takes the alias: existing files have server_cpulist there.
bool sets(const TomlEntry& entry, const Option& option) {
  if (entry.table == option.second_table)
    return entry.key == option.name || entry.key == option.alias;
  return entry.table == option.table && entry.key == option.name;
}

struct Reader {
  const std::string& path;
  ConfigLoader& loader;
  std::vector<std::pair<uint32_t, std::string>> no_toml;  // line, problem
  std::map<const Option*, TomlEntry> entries_read = {};

  std::string place(uint32_t line) const { return formatted("{}:{}", path, line); }
  void add(uint32_t line, const std::string& text) const {
    loader.problems.push_back(place(line) + ": " + text);
  }

  // Moves what was found in the lines before `line` to the problems.
  void tell_before(uint32_t line) {
    const auto end = std::ranges::find_if(
        no_toml, [line](const auto& problem) { return problem.first >= line; });
    for (auto it = no_toml.begin(); it != end; ++it) add(it->first, it->second);
    no_toml.erase(no_toml.begin(), end);
  }

  void read_value(const TomlEntry& entry) {
    const std::string name = entry.table + "." + entry.key;
    const Option* option = find_option(entry.key);
    if (option == nullptr || !sets(entry, *option)) {
      loader.doubts.add_option(entry.key);
      return add(entry.at.line, "unknown option " + name + did_you_mean(name, NameForm::kFull));
    }
    if (const auto [first, is_first] = entries_read.emplace(option, entry); !is_first) {
      if (entry.table == first->second.table)
        return add(entry.at.line,
                   entry.key + " is the same as " + first->second.key + ": keep one");
      return add(
          entry.at.line,
          formatted("{} stands in [{}], and in [{}] in line {}: keep the one in [{}]", entry.key,
                    entry.table, first->second.table, first->second.at.line, option->table));
    }
    const toml::node& node = *entry.node;
    const std::optional<std::string> text = redis_text(*option, node);
    Setting written{
        Setting::Syntax::kToml, place(entry.at.line),
        name + " = " +
            (must_hide_value(*option, text.value_or(shown(node))) ? "(hidden)" : shown(node))};
    if (text) return loader.set(*option, *text, std::move(written));
    loader.doubts.add_option(option->name);
    const bool bad_item = takes_toml_array(*option) && node.is_array();
    loader.problems.push_back(written.message("must be " + toml_allowed(*option) +
                                              (bad_item ? "" : ", not " + toml_type_name(node))));
  }

  void read_rename(const TomlEntry& entry) const {
    const Setting written{Setting::Syntax::kToml, place(entry.at.line),
                          entry.table + "." + entry.key};
    if (const auto* name = entry.node->as_string())
      loader.rename(entry.key, name->get(), written);
    else
      loader.problems.push_back(
          written.message("must be a string: the new name, or \"\" for none"));
  }

  void read_user(const TomlEntry& entry) const {
    const Setting written{Setting::Syntax::kToml, place(entry.at.line),
                          entry.table + "." + entry.key};
    if (const auto* rules = entry.node->as_string())
      loader.users.push_back({entry.key, split_words(rules->get(), kSpaceCharacters), written});
    else
      loader.problems.push_back(
          written.message("must be a string with the rules; a name with a dot in it needs quotes"));
  }

  void read_map(const TomlEntry& entry) {
    const Setting written = map_setting(Setting::Syntax::kToml, place(entry.at.line), entry.key);
    if (!entry.node->is_table()) return loader.problems.push_back(written.message(kMapIsTable));
    if (!loader.define_map(entry.key, written)) return;
    std::vector<TomlEntry> fields;
    add_entries(entry.key, *entry.node->as_table(), fields);
    sort_by_position(fields);
    std::set<const MapField*> seen;
    for (const TomlEntry& field : fields) {
      tell_before(field.at.line);
      read_map_field(field, seen);
    }
  }

  // The table of `entry` is the name of the map.
  void read_map_field(const TomlEntry& entry, std::set<const MapField*>& seen) const {
    const Setting written = map_setting(Setting::Syntax::kToml, place(entry.at.line), entry.table);
    const auto fail = [&](Bytes why) {
      loader.problems.push_back(written.message(why));
      loader.doubts.add_map(entry.table);
    };
    const MapField* const field = find_map_field(entry.key);
    if (field != nullptr && !seen.insert(field).second)
      return fail(entry.key + " sets " + std::string(field->name) + " again: keep one of them");
    // set_in_map() reports an unknown field, whatever its value is.
    const auto text = field == nullptr ? std::string() : redis_text(*field, *entry.node);
    if (!text) {
      return fail(entry.key + " must be " + std::string(field->allowed) + ", not " +
                  toml_type_name(*entry.node));
    }
    loader.set_in_map(entry.table, entry.key, *text, written);
  }

  void read_root_value(const TomlEntry& entry) const {
    const std::string& name = entry.key;
    if (entry.node->is_table() || entry.node->is_array_of_tables())
      loader.doubts.add_all();
    else
      loader.doubts.add_option(name);
    if (name == kMapDirective)
      add(entry.at.line, name + ": " + std::string(kMapIsTable));
    else if (entry.node->is_array_of_tables() && is_table(name))
      add(entry.at.line, "[[" + name + "]]: write it once, as [" + name + "]");
    else if (entry.node->is_table() || entry.node->is_array_of_tables())
      add(entry.at.line, "unknown table [" + name + "]: there are " + table_names());
    else
      add(entry.at.line,
          "option " + name + " is in no table" + did_you_mean(name, NameForm::kFull));
  }

  static bool is_table(std::string_view name) {
    return name == kRenameCommand || name == kUserDirective || name == kMapDirective ||
           std::ranges::any_of(option_table(), [&](const Option& o) { return o.table == name; });
  }
  static std::string table_names() {
    std::string names;
    Bytes last;
    for (const Option& option : option_table()) {
      if (option.table != last)
        (names += names.empty() ? "[" : " [") += std::string(option.table) + "]";
      last = option.table;
    }
    for (const Bytes name : {kMapDirective, kRenameCommand, kUserDirective})
      names += " [" + std::string(name) + "]";
    return names;
  }
};

std::vector<TomlEntry> entries_of(const toml::table& root) {
  std::vector<TomlEntry> entries;
  for (const auto& [key, node] : root) {
    const std::string name(key.str());
    const toml::table* table = node.as_table();
    if (table == nullptr || !Reader::is_table(name)) {
      entries.push_back({"", name, key.source().begin, &node});
      continue;
    }
    add_entries(name, *table, entries);
  }
  sort_by_position(entries);
  return entries;
}

// What is no TOML in a line, if anything is.
struct Fault {
  uint32_t line;
  std::string why;
  bool twice = false;
};
std::optional<Fault> fault_of(Bytes text, std::optional<toml::parse_result>& parsed) {
  const auto fault_at = [&](size_t offset, std::string why) {
    const auto line = std::ranges::count(text.substr(0, offset), '\n') + 1;
    return Fault{static_cast<uint32_t>(line), std::move(why)};
  };
  if (const size_t size = utf8_size(text); size < text.size())
    return fault_at(size, "the line is not UTF-8: save the file as UTF-8");
  if (const size_t foreign = foreign_letter(text); foreign != Bytes::npos)
    return fault_at(foreign, "a letter that is not ASCII needs quotes around it");
  parsed.emplace(toml::parse(text));
  if (*parsed) return std::nullopt;
  const std::string_view why = parsed->error().description();
  return Fault{parsed->error().source().begin.line, std::string(why),
               why.find("cannot redefine") != std::string_view::npos};
}

// The text with plain characters in place of their lookalikes, except in strings and comments.
// Each line that had one is told once.
std::string without_lookalikes(Bytes text, Reader& reader) {
  std::string plain;
  uint32_t line = 1, told = 0;
  for (size_t at = foreign_letter(text); at != Bytes::npos; at = foreign_letter(text)) {
    line += static_cast<uint32_t>(std::ranges::count(text.substr(0, at), '\n'));
    const Lookalike* const found = lookalike_at(text.substr(at));
    plain.append(text.substr(0, at)).append(found != nullptr ? found->plain : text.substr(at, 1));
    text.remove_prefix(at + (found != nullptr ? found->text.size() : 1));
    if (found != nullptr && std::exchange(told, line) != line)
      reader.no_toml.emplace_back(line, advice_for(*found));
  }
  return plain.append(text);
}

// Tells what is no TOML. A line whose meaning is clear is corrected and the text read on, so that
// all problems are told at once. False: the text cannot be read.
bool parse_corrected(std::string text, Reader& reader, std::optional<toml::parse_result>& parsed) {
  for (int tries = 0;; tries++) {
    const std::optional<Fault> fault = fault_of(text, parsed);
    if (!fault) return true;
    const size_t begin = line_start(text, fault->line);
    const size_t size = std::min(text.find('\n', begin), text.size()) - begin;
    const auto advice = advice_for_toml_line(Bytes(text).substr(begin, size), fault->twice);
    if (!advice || tries == kCorrectionsMax) {
      reader.no_toml.emplace_back(fault->line, "not TOML: " + fault->why);
      return false;
    }
    reader.no_toml.emplace_back(fault->line, advice->problem);
    // A correction that does not help is not tried again.
    const bool same = Bytes(text).substr(begin, size) == advice->instead;
    if (same || advice->instead.empty()) reader.loader.doubts.add_all();  // The line is dropped.
    text.replace(begin, size, same ? "" : advice->instead);
  }
}

}  // namespace

void read_toml(Bytes text, const std::string& path, ConfigLoader& loader) {
  Reader reader{path, loader, {}};
  std::optional<toml::parse_result> parsed;
  const bool is_read = parse_corrected(without_lookalikes(text, reader), reader, parsed);
  if (!is_read) loader.doubts.add_all();
  std::ranges::stable_sort(reader.no_toml);
  for (const TomlEntry& entry : is_read ? entries_of(parsed->table()) : std::vector<TomlEntry>()) {
    reader.tell_before(entry.at.line);
    if (entry.table.empty())
      reader.read_root_value(entry);
    else if (entry.table == kRenameCommand)
      reader.read_rename(entry);
    else if (entry.table == kUserDirective)
      reader.read_user(entry);
    else if (entry.table == kMapDirective)
      reader.read_map(entry);
    else
      reader.read_value(entry);
  }
  reader.tell_before(UINT32_MAX);
}

}  // namespace cobnut

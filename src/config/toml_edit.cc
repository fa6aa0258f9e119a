// Options back into TOML. toml++ drops comments when it prints, so the text is edited where its
// parser found the values.
#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/numbers.h"
#include "base/text.h"
#include "config/implied.h"
#include "config/map_lines.h"
#include "config/option_checks.h"
#include "config/option_table.h"
#include "config/redis_conf.h"
#include "config/toml.h"
#include "config/toml_lines.h"
#include "config/toml_parser.h"
#include "config/user_lines.h"

namespace cobnut {
namespace {

std::string toml_key(const std::string& name) {
  return is_alphanumeric_with("-_", name) ? name : toml_string(name);
}

// What stands in the text from `begin` to `end` becomes `text`.
struct Edit {
  size_t begin, end;
  std::string text;
};

class Editor {
 public:
  Editor(Bytes text, const toml::table& root)
      : text_(text), root_(root), line_end_(text.find("\r\n") != Bytes::npos ? "\r\n" : "\n") {}

  void replace(const toml::node& value, std::string text) {
    edits_.push_back(
        {offset_of(value.source().begin), offset_of(value.source().end), std::move(text)});
  }

  // The lines of a value go, from its key on. REQUIRES: its table is not inline.
  void remove(const toml::node& value) {
    edits_.push_back({line_start(text_, value.source().begin.line),
                      next_line(offset_of(value.source().end)), ""});
  }

  // An empty line before its header goes too. REQUIRES: its parent is not inline.
  void remove_table(const toml::table& table) {
    if (table.is_inline()) return remove(table);
    if (!has_header(table)) {
      for (const auto& [key, value] : table) remove(value);
      return;
    }
    const uint32_t line = table.source().begin.line;
    const size_t above = line_start(text_, line - 1);
    const size_t begin = line_end(above) == above ? above : line_start(text_, line);
    edits_.push_back({begin, next_line(end_of_values(table)), ""});
  }

  // In its table, whichever way that is written, or in a new one at the end.
  void add(Bytes table_name, const std::string& line) {
    const toml::table* table = root_[table_name].as_table();
    if (table != nullptr) return add_to(*table, table_name, line);
    if (last_new_ != table_name) add_table(table_name);
    add_to_new_table(line);
  }

  // `path` is what dotted keys of the table begin with.
  void add_to(const toml::table& table, Bytes path, const std::string& line) {
    const size_t end = end_of_values(table);
    if (table.is_inline()) {
      const bool first = table.empty() && were_empty_.insert(&table).second;
      return edits_.push_back({end, end, (first ? "" : ", ") + line});
    }
    const size_t at = line_end(end);
    const std::string prefix = has_header(table) ? "" : std::string(path) + ".";
    edits_.push_back({at, at, line_end_ + prefix + line});
  }

  void add_table(Bytes path) {
    new_tables_ +=
        (new_tables_.empty() ? "" : line_end_) + "[" + std::string(path) + "]" + line_end_;
    last_new_ = path;
  }

  void add_to_new_table(const std::string& line) { new_tables_ += line + line_end_; }

  // False: the table is inline, or dotted keys make it.
  bool has_header(const toml::table& table) const {
    return text_.substr(offset_of(table.source().begin)).starts_with('[');
  }

  std::string result() {
    std::ranges::stable_sort(edits_, {}, &Edit::begin);
    std::string out;
    size_t at = 0;
    for (const Edit& edit : edits_) {
      ASSERT(edit.begin >= at && edit.end >= edit.begin && edit.end <= text_.size());
      (out += text_.substr(at, edit.begin - at)) += edit.text;
      at = edit.end;
    }
    out += text_.substr(at);
    if (!new_tables_.empty() && !out.empty())
      out += (out.ends_with('\n') ? "" : line_end_) + line_end_;
    return out + new_tables_;
  }

 private:
  // After the table's last value. Without values, after its opening bracket.
  size_t end_of_values(const toml::table& table) const {
    size_t end = offset_of(table.source().begin) + 1;
    for (const auto& [key, value] : table) end = std::max(end, offset_of(value.source().end));
    return end;
  }

  // Where a position of toml++ is in the text. Columns count code points, from 1.
  size_t offset_of(const toml::source_position& position) const {
    size_t at = line_start(text_, position.line);
    for (uint32_t column = 1; column < position.column && at < text_.size(); column++) {
      at++;
      while (at < text_.size() && (static_cast<unsigned char>(text_[at]) & 0xc0) == 0x80) at++;
    }
    return at;
  }

  size_t line_end(size_t at) const {
    const size_t end = std::min(text_.find('\n', at), text_.size());
    return end > at && text_[end - 1] == '\r' ? end - 1 : end;
  }

  size_t next_line(size_t at) const { return std::min(text_.find('\n', at), text_.size() - 1) + 1; }

  const Bytes text_;
  const toml::table& root_;
  const std::string line_end_;
  std::vector<Edit> edits_;
  std::string new_tables_;
  std::string last_new_;
  // Inline tables that have got their first value: the next one needs a comma.
  std::set<const toml::table*> were_empty_;
};

const toml::node* node_in(const toml::table& root, Bytes table, const Option& option) {
  if (table.empty()) return nullptr;
  const toml::node* const value = root[table][option.name].node();
  return value != nullptr || option.alias.empty() ? value : root[table][option.alias].node();
}

std::string map_field_line(const MapDefinition& map, const MapField& field) {
  return std::string(field.name) + " = " + toml_value(map, field);
}

// The lines of a map that a file does not have yet.
std::vector<std::string> map_field_lines(const MapDefinition& map) {
  std::vector<std::string> lines;
  for (const MapField* field : changed_fields({}, map))
    lines.push_back(map_field_line(map, *field));
  return lines;
}

std::string maps_inline(const Options& options) {
  const auto inline_table = [](const MapDefinition& map) {
    return toml_key(map.name) + " = {" + join(map_field_lines(map), ", ") + "}";
  };
  return "{" + join(options.maps, ", ", inline_table) + "}";
}

// The field may stand there under its alias. nullptr: the table does not have it.
const toml::node* node_in(const toml::table& table, const MapField& field) {
  for (const auto& [key, value] : table) {
    if (find_map_field(key.str()) == &field) return &value;
  }
  return nullptr;
}

// `maps` is the file's table of all maps, if it has one. `before` is what the file says.
void write_map(Editor& editor, const toml::table* maps, const Options& before,
               const MapDefinition& map) {
  const std::string key = toml_key(map.name), path = std::string(kMapDirective) + "." + key;
  const toml::table* const table = maps == nullptr ? nullptr : (*maps)[map.name].as_table();
  if (table == nullptr) {
    editor.add_table(path);
    for (const std::string& line : map_field_lines(map)) editor.add_to_new_table(line);
    return;
  }
  for (const MapField* field : changed_fields(before, map)) {
    if (const toml::node* const value = node_in(*table, *field))
      editor.replace(*value, toml_value(map, *field));
    else
      editor.add_to(*table, editor.has_header(*maps) ? key : path, map_field_line(map, *field));
  }
}

}  // namespace

std::string toml_value(const MapDefinition& map, const MapField& field) {
  const std::string text = field.text(map);
  if (field.is_bool()) return text == "yes" ? "true" : "false";
  return parse_int(text) ? text : toml_string(text);
}

std::string toml_value(const Options& options, const Option& option) {
  const std::string text = option_file_text(options, option);
  if (option.is_bool()) return text == "yes" ? "true" : "false";
  if (option.is_list()) return toml_list(text);
  const std::string shown = option.unit == OptionUnit::kMemory ? size_with_unit(text) : text;
  const bool bare = option.is_real() ||
                    (option.is_number() && shown.find_first_not_of("0123456789-") == Bytes::npos);
  return bare ? shown : toml_string(shown);
}

std::string rewritten_toml(Bytes text, const Options& options) {
  ConfigLoader loader;
  read_toml(text, "", loader);
  imply_as_running(loader.options, options);
  const toml::parse_result parsed = toml::parse(text);
  ASSERT(loader.problems.empty() && parsed);
  Editor editor(text, parsed.table());
  for (const Option& option : option_table()) {
    if (option_file_text(loader.options, option) == option_file_text(options, option)) continue;
    const toml::node* value = node_in(parsed.table(), option.table, option);
    if (value == nullptr) value = node_in(parsed.table(), option.second_table, option);
    if (value != nullptr) {
      editor.replace(*value, toml_value(options, option));
    } else {
      editor.add(option.table, std::string(option.name) + " = " + toml_value(options, option));
    }
  }
  return editor.result();
}

std::string rewritten_toml_maps(Bytes text, const Options& options) {
  ConfigLoader loader;
  read_toml(text, "", loader);
  if (!loader.problems.empty()) return std::string(text);  // the caller finds them too
  const Options& before = loader.options;
  if (std::ranges::is_permutation(before.maps, options.maps)) return std::string(text);
  const toml::parse_result parsed = toml::parse(text);
  Editor editor(text, parsed.table());
  const toml::table* const maps = parsed.table()[kMapDirective].as_table();
  if (maps != nullptr && maps->is_inline()) {  // one line holds all maps
    editor.replace(*maps, maps_inline(options));
    return editor.result();
  }
  for (const MapDefinition& map : options.maps) write_map(editor, maps, before, map);
  for (const MapDefinition& map : before.maps) {
    if (maps != nullptr && find_map(options, map.name) == nullptr)
      editor.remove_table(*(*maps)[map.name].as_table());
  }
  return editor.result();
}

std::string rewritten_toml_users(Bytes text, const WantedUsers& wanted) {
  ConfigLoader loader;
  read_toml(text, "", loader);
  if (!loader.problems.empty()) return std::string(text);  // the caller finds them too
  const toml::parse_result parsed = toml::parse(text);
  Editor editor(text, parsed.table());
  // New users come first, in a pass of their own: a line that they follow may have to go.
  const std::vector<std::string> missing = users_without_line(wanted, loader.users);
  for (const std::string& name : missing) {
    editor.add(kUserDirective,
               toml_key(name) + " = " + toml_string(wanted.users.find(name)->second.rules));
  }
  if (!missing.empty()) {
    const std::string longer = editor.result();
    ConfigLoader again;
    read_toml(longer, "", again);
    const bool has_all = users_without_line(wanted, again.users).empty();
    return has_all ? rewritten_toml_users(longer, wanted) : longer;
  }
  for (const UserSetting& user : loader.users) {
    const toml::table& table = *parsed.table()[kUserDirective].as_table();
    const std::optional<Bytes> rules = new_rules(wanted, user.name, user.rules);
    if (rules && !rules->empty()) editor.replace(*table.get(user.name), toml_string(*rules));
    if (rules && rules->empty() && !table.is_inline()) editor.remove(*table.get(user.name));
  }
  return editor.result();
}

}  // namespace cobnut

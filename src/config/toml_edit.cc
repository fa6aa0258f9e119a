// Options back into TOML. toml++ drops comments when it prints, so the text is edited where its
// parser found the values.
#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/numbers.h"
#include "config/option_table.h"
#include "config/toml.h"
#include "config/toml_lines.h"
#include "config/toml_parser.h"
#include "config/user_lines.h"

namespace cobnut {
namespace {

// "512mb" where that is exact.
std::string size_text(uint64_t bytes) {
  struct Unit {
    Bytes name;
    uint64_t bytes;
  };
  constexpr Unit kUnits[] = {{"gb", 1 << 30}, {"mb", 1 << 20}, {"kb", 1 << 10}};
  for (const Unit& unit : kUnits) {
    if (bytes != 0 && bytes % unit.bytes == 0)
      return std::to_string(bytes / unit.bytes) + std::string(unit.name);
  }
  return std::to_string(bytes);
}

std::string toml_key(const std::string& name) {
  const bool is_bare = std::ranges::all_of(name, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_';
  });
  return is_bare ? name : toml_string(name);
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
    const size_t end = text_.find('\n', offset_of(value.source().end));
    edits_.push_back({line_start(text_, value.source().begin.line),
                      end == Bytes::npos ? text_.size() : end + 1, ""});
  }

  // In its table, whichever way that is written, or in a new one at the end.
  void add(Bytes table_name, const std::string& line) {
    const toml::table* table = root_[table_name].as_table();
    if (table == nullptr) return add_at_end(table_name, line);
    const size_t begin = offset_of(table->source().begin);
    size_t end = 0;  // after its last value
    for (const auto& [key, value] : *table) end = std::max(end, offset_of(value.source().end));
    if (table->is_inline()) {
      const size_t at = end == 0 ? begin + 1 : end;
      const bool first = end == 0 && were_empty_.insert(table_name).second;
      return edits_.push_back({at, at, (first ? "" : ", ") + line});
    }
    const bool headed = begin < text_.size() && text_[begin] == '[';
    const size_t at = line_end(std::max(begin, end));
    edits_.push_back({at, at, line_end_ + (headed ? "" : std::string(table_name) + ".") + line});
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
  void add_at_end(Bytes table, const std::string& line) {
    if (last_new_ != table) {
      new_tables_ +=
          (new_tables_.empty() ? "" : line_end_) + "[" + std::string(table) + "]" + line_end_;
    }
    last_new_ = table;
    new_tables_ += line + line_end_;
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

  const Bytes text_;
  const toml::table& root_;
  const std::string line_end_;
  std::vector<Edit> edits_;
  std::string new_tables_;
  Bytes last_new_;
  std::set<Bytes> were_empty_;  // inline tables that have got a value: the next one needs a comma
};

const toml::node* value_in(const toml::table& root, Bytes table, const Option& option) {
  return table.empty() ? nullptr : root[table][option.name].node();
}

// Whether the file has the options that may stand in two tables only in the second one. Such a file
// gets more of them there, so that earlier releases can still read it.
bool uses_second_tables(const toml::table& root) {
  bool uses = false;
  for (const Option& option : option_table()) {
    if (option.second_table.empty()) continue;
    if (value_in(root, option.table, option) != nullptr) return false;
    uses = uses || value_in(root, option.second_table, option) != nullptr;
  }
  return uses;
}

}  // namespace

std::string toml_value(const Options& options, const Option& option) {
  const std::string text = option_file_text(options, option);
  if (option.is_bool()) return text == "yes" ? "true" : "false";
  if (option.is_list()) {
    std::string list;
    for (const std::string& word : split_words(text))
      list += (list.empty() ? "" : ", ") + toml_string(word);
    return "[" + list + "]";
  }
  const bool is_size = option.unit == OptionUnit::kMemory && !text.ends_with('%');
  const std::string shown = is_size ? size_text(parse_uint(text).value_or(0)) : text;
  const bool bare = option.is_real() ||
                    (option.is_number() && shown.find_first_not_of("0123456789-") == Bytes::npos);
  return bare ? shown : toml_string(shown);
}

std::string rewritten_toml(Bytes text, const Options& options) {
  ConfigReading reading;
  read_toml(text, "", reading);
  const toml::parse_result parsed = toml::parse(text);
  ASSERT(reading.problems.empty() && parsed);
  Editor editor(text, parsed.table());
  const bool adds_to_second = uses_second_tables(parsed.table());
  for (const Option& option : option_table()) {
    if (option_file_text(reading.options, option) == option_file_text(options, option)) continue;
    const toml::node* value = value_in(parsed.table(), option.table, option);
    if (value == nullptr) value = value_in(parsed.table(), option.second_table, option);
    if (value != nullptr) {
      editor.replace(*value, toml_value(options, option));
    } else {
      const bool in_second = adds_to_second && !option.second_table.empty();
      editor.add(in_second ? option.second_table : option.table,
                 std::string(option.name) + " = " + toml_value(options, option));
    }
  }
  return editor.result();
}

std::string rewritten_toml_users(Bytes text, const WantedUsers& wanted) {
  ConfigReading reading;
  read_toml(text, "", reading);
  if (!reading.problems.empty()) return std::string(text);  // the caller finds them too
  const toml::parse_result parsed = toml::parse(text);
  Editor editor(text, parsed.table());
  // New users come first, in a pass of their own: a line that they follow may have to go.
  const std::vector<std::string> missing = users_without_line(wanted, reading.users);
  for (const std::string& name : missing) {
    editor.add(kUserDirective,
               toml_key(name) + " = " + toml_string(wanted.users.find(name)->second.rules));
  }
  if (!missing.empty()) {
    const std::string longer = editor.result();
    ConfigReading again;
    read_toml(longer, "", again);
    const bool has_all = users_without_line(wanted, again.users).empty();
    return has_all ? rewritten_toml_users(longer, wanted) : longer;
  }
  for (const UserSetting& user : reading.users) {
    const toml::table& table = *parsed.table()[kUserDirective].as_table();
    const std::optional<Bytes> rules = new_rules(wanted, user.name, user.rules);
    if (rules && !rules->empty()) editor.replace(*table.get(user.name), toml_string(*rules));
    if (rules && rules->empty() && !table.is_inline()) editor.remove(*table.get(user.name));
  }
  return editor.result();
}

}  // namespace cobnut

#include "config/toml_lines.h"

#include <algorithm>

#include "base/format.h"
#include "base/numbers.h"
#include "base/quoting.h"
#include "base/text.h"
#include "config/config_loader.h"
#include "config/map_lines.h"
#include "config/option_checks.h"
#include "config/option_table.h"

namespace cobnut {
namespace {

Bytes without_comment(Bytes text) {
  for (size_t at = text.find('#'); at != Bytes::npos; at = text.find('#', at + 1)) {
    if (at > 0 && is_space(text[at - 1])) text = text.substr(0, at);
  }
  return trimmed(text);
}

// Without the quotes that a word processor has made.
std::string plain_value(Bytes text) {
  for (const Bytes quote : kTypographicQuotes) {
    if (text.starts_with(quote)) text.remove_prefix(quote.size());
    if (text.ends_with(quote)) text.remove_suffix(quote.size());
  }
  return std::string(text);
}

// The value as TOML wants it for this option; empty: it is none.
std::string as_toml(const Option* option, const std::string& value) {
  if (option == nullptr || value.empty()) return value.empty() ? "" : toml_string(value);
  if (option->is_bool()) {
    const std::string word = to_lower(value);
    if (word == "yes" || word == "true" || word == "on" || word == "1") return "true";
    return word == "no" || word == "false" || word == "off" || word == "0" ? "false" : "";
  }
  if (option->is_list()) return toml_list(value);
  const bool digits = value.find_first_not_of("0123456789") == std::string::npos;
  if (!option->is_number()) return toml_string(value);
  if (digits || (option->is_real() && parse_double(value))) return value;
  return option->unit == OptionUnit::kMemory ? toml_string(value) : "";
}

// [map.page:*], where the name lacks its quotes.
std::optional<TomlAdvice> advice_for_map_header(Bytes line) {
  const std::string beginning = "[" + std::string(kMapDirective) + ".";
  if (!line.starts_with(beginning) || !line.ends_with(']')) return std::nullopt;
  const Bytes name = trimmed(line.substr(beginning.size(), line.size() - beginning.size() - 1));
  if (name.find_first_of("\"'") != Bytes::npos) return std::nullopt;
  const std::string header = beginning + toml_string(plain_value(name)) + "]";
  return TomlAdvice{std::string(line) + ": write " + header, header};
}

// Whether a multi-line string begins or ends here.
bool triple(Bytes text, size_t at) {
  return text.size() - at >= 3 && text[at + 1] == text[at] && text[at + 2] == text[at];
}

// Where the text goes on after the string that begins at `at`. npos: the string does not end.
size_t after_string(Bytes text, size_t at) {
  const char quote = text[at];
  const bool many = triple(text, at);
  for (size_t i = at + (many ? 3 : 1); i < text.size(); i++) {
    if (text[i] == '\\' && quote == '"') {
      i++;
    } else if (text[i] == '\n' && !many) {
      return i;  // an error, which the parser tells
    } else if (text[i] == quote && (!many || triple(text, i))) {
      return i + (many ? 3 : 1);
    }
  }
  return Bytes::npos;
}

}  // namespace

std::optional<TomlAdvice> advice_for_toml_line(Bytes line, bool twice) {
  line = trimmed(line);
  if (line.starts_with("```"))
    return TomlAdvice{"``` belongs to the text around the file: delete the line", ""};
  if (line.starts_with('[') && !twice) return advice_for_map_header(without_comment(line));
  const size_t end = std::min(line.find_first_of("=: \t"), line.size());
  const std::string name(line.substr(0, end));
  Bytes rest = trimmed(line.substr(end));
  const bool assigned = rest.starts_with('=');
  if (assigned || rest.starts_with(':')) rest = trimmed(rest.substr(1));
  const Option* option = find_option(Bytes(name).substr(name.rfind('.') + 1));
  if (name.empty() || !is_alphanumeric_with("_-.\"'", name)) return std::nullopt;
  if (twice) return TomlAdvice{name + " stands there twice: keep one of the lines", ""};
  const bool has_quotes = !rest.empty() && Bytes("\"'[{").find(rest[0]) != Bytes::npos;
  if ((assigned && has_quotes) || (!assigned && option == nullptr)) return std::nullopt;
  rest = without_comment(rest);
  const std::string value = plain_value(rest);
  const bool hidden = option == nullptr || must_hide_value(*option, rest);
  const std::string toml = has_quotes ? std::string(rest) : as_toml(option, value);
  const std::string given = name + (assigned ? " =" : "") +
                            (value.empty() ? ""
                             : hidden      ? " ..."
                                           : " " + std::string(rest));
  if (toml.empty()) {
    return TomlAdvice{given + (value.empty() ? ": needs a value: " : ": must be ") +
                          (option == nullptr   ? "a text in quotes"
                           : option->is_bool() ? "true or false"
                                               : option_allowed(*option)),
                      ""};
  }
  return TomlAdvice{given + ": write " + name + " = " + (hidden ? "\"...\"" : toml),
                    name + " = " + toml};
}

size_t foreign_letter(Bytes text) {
  for (size_t at = 0; at < text.size();) {
    if (static_cast<unsigned char>(text[at]) >= 0x80) return at;
    if (text[at] == '#')
      at = text.find('\n', at);
    else if (text[at] == '"' || text[at] == '\'')
      at = after_string(text, at);
    else
      at++;
  }
  return Bytes::npos;
}

std::string toml_list(Bytes words) {
  return "[" + join(split_words(words), ", ", toml_string) + "]";
}

std::string toml_string(Bytes text) {
  std::string out = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') {
      (out += '\\') += c;
    } else if (static_cast<unsigned char>(c) < 0x20 || c == 0x7f) {
      out += formatted("\\u{:04x}", static_cast<unsigned>(c));
    } else {
      out += c;
    }
  }
  return out += '"';
}

size_t line_start(Bytes text, uint32_t number) {
  size_t at = 0;
  for (uint32_t line = 1; line < number && at < text.size(); line++)
    at = std::min(text.find('\n', at), text.size() - 1) + 1;
  return at;
}

}  // namespace cobnut

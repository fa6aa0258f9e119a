#include "base/sql_names.h"

#include <algorithm>
#include <utility>

#include "base/quoting.h"

namespace cobnut {
namespace {

Bytes without_spaces(Bytes text) {
  while (!text.empty() && is_space(text.front())) text.remove_prefix(1);
  while (!text.empty() && is_space(text.back())) text.remove_suffix(1);
  return text;
}

bool is_name_list(Bytes item) { return item.starts_with('(') && item.ends_with(')'); }

}  // namespace

std::optional<std::vector<std::string>> split_names(Bytes text, char separator) {
  std::vector<std::string> names;
  for (size_t at = 0; at <= text.size(); at++) {
    std::string name;
    while (at < text.size() && is_space(text[at])) at++;
    const bool is_quoted = text.substr(at).starts_with('"');
    while (text.substr(at).starts_with('"')) {
      const size_t end = text.find('"', at + 1);
      if (end == Bytes::npos) return std::nullopt;
      name += text.substr(at + 1, end - at - 1);
      at = end + 1;
      if (text.substr(at).starts_with('"')) name += '"';
    }
    Bytes rest = text.substr(at, text.find(separator, at) - at);
    at += rest.size();
    while (!rest.empty() && is_space(rest.back())) rest.remove_suffix(1);
    name += rest;
    if (name.empty() || (is_quoted && !rest.empty())) return std::nullopt;
    names.push_back(!is_quoted && name == "*" ? "" : name);
  }
  return names;
}

std::vector<Bytes> split_items(Bytes text) {
  std::vector<Bytes> items;
  bool is_quoted = false, is_in_list = false, begins_name = true;
  size_t begin = 0;
  for (size_t at = 0; at < text.size(); at++) {
    const char c = text[at];
    if (c == '"' && (is_quoted || begins_name)) {
      is_quoted = !is_quoted;
      continue;
    }
    if (is_quoted || is_space(c)) continue;
    const bool opens_list = c == '(' && begins_name;
    is_in_list = opens_list || (is_in_list && c != ')');
    begins_name = opens_list || c == ',' || c == '.';
    if (c != ',' || is_in_list) continue;
    items.push_back(without_spaces(text.substr(begin, at - begin)));
    begin = at + 1;
  }
  items.push_back(without_spaces(text.substr(begin)));
  return items;
}

std::optional<std::vector<std::string>> parse_name_list(Bytes item) {
  auto names = split_names(is_name_list(item) ? item.substr(1, item.size() - 2) : item, ',');
  if (!names || std::ranges::count(*names, "") > 0 || (!is_name_list(item) && names->size() > 1))
    return std::nullopt;
  return names;
}

Result<ColumnNames> parse_column_names(Bytes text) {
  const Error malformed{std::string(kColumnNamesAllowed)};
  const std::vector<Bytes> items = split_items(text);
  if (items.size() > 3 || (items.size() == 3 && is_name_list(items[2]))) return malformed;
  std::vector<std::string> parts[3], all;
  for (size_t i = 0; i < items.size(); i++) {
    if (i == 1 && items[i] == "*") continue;
    std::optional<std::vector<std::string>> names = parse_name_list(items[i]);
    if (!names) return malformed;
    all.insert(all.end(), names->begin(), names->end());
    parts[i] = std::move(*names);
  }
  std::ranges::sort(all);
  if (std::ranges::adjacent_find(all) != all.end()) return Error{"columns names one column twice"};
  const auto& [key, values, expiry] = parts;
  ColumnNames names{.key = key, .has_only_key = items.size() == 1};
  if (!values.empty() && is_name_list(items[1])) names.fields = values;
  if (!values.empty() && names.fields.empty()) names.value = values[0];
  if (!expiry.empty()) names.expiry = expiry[0];
  return names;
}

}  // namespace cobnut

#include "store_protocol/sql_names.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/format.h"
#include "base/quoting.h"

namespace cobnut {
namespace {

bool is_name_list(Bytes item) { return item.starts_with('(') && item.ends_with(')'); }

// A part of `columns`. A star has no names.
struct ColumnsItem {
  std::vector<std::string> names;
  bool is_list = false;
};

// Empty: the text is malformed. In a text without a list, a parenthesis is a part of its name.
std::vector<ColumnsItem> parse_columns_items(Bytes text) {
  std::vector<ColumnsItem> items;
  const std::vector<Bytes> parts = split_items(text);
  if (std::ranges::none_of(parts, is_name_list)) {
    for (const std::string& name : split_names(text, ',').value_or(std::vector<std::string>())) {
      items.push_back(name.empty() ? ColumnsItem{} : ColumnsItem{{name}});
    }
    return items;
  }
  for (const Bytes part : parts) {
    auto names = part == "*" ? std::vector<std::string>() : parse_name_list(part);
    if (!names) return {};
    items.push_back({std::move(*names), is_name_list(part)});
  }
  return items;
}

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
    items.push_back(trimmed(text.substr(begin, at - begin)));
    begin = at + 1;
  }
  items.push_back(trimmed(text.substr(begin)));
  return items;
}

std::optional<std::vector<std::string>> parse_name_list(Bytes item) {
  auto names = split_names(is_name_list(item) ? item.substr(1, item.size() - 2) : item, ',');
  if (!names || std::ranges::count(*names, "") > 0 || (!is_name_list(item) && names->size() > 1))
    return std::nullopt;
  return names;
}

Result<ColumnNames> parse_column_names(Bytes text) {
  std::vector<ColumnsItem> items = parse_columns_items(text);
  const size_t count = items.size();
  items.resize(3);
  const ColumnsItem &key = items[0], &value = items[1], &expiry = items[2];
  if (count > 3 || key.names.empty() || (count == 3 && (expiry.is_list || expiry.names.empty()))) {
    return Error{std::string(kColumnNamesAllowed)};
  }
  if (key.names.size() > kKeyColumnsMax)
    return Error{formatted("columns has a key of more than {} columns", kKeyColumnsMax)};
  std::vector<std::string> all;
  for (const ColumnsItem& item : items) all.insert(all.end(), item.names.begin(), item.names.end());
  std::ranges::sort(all);
  if (std::ranges::adjacent_find(all) != all.end()) return Error{"columns names one column twice"};
  ColumnNames names{.key = key.names, .has_only_key = count == 1};
  if (value.is_list) names.fields = value.names;
  if (!value.is_list && !value.names.empty()) names.value = value.names[0];
  if (count == 3) names.expiry = expiry.names[0];
  return names;
}

Result<ColumnNames> parse_loaded_columns(Bytes text) {
  if (text.empty()) return ColumnNames{};
  const std::vector<ColumnsItem> items = parse_columns_items(text);
  if (items.size() != 1) return parse_column_names(text);
  const auto& [names, is_list] = items[0];
  if (std::set(names.begin(), names.end()).size() < names.size())
    return Error{"columns names one column twice"};
  return is_list || names.empty() ? ColumnNames{.fields = names} : ColumnNames{.value = names[0]};
}

}  // namespace cobnut

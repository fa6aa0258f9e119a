#include "store_program/follow/table_list.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "base/quoting.h"
#include "store_program/driver.h"
#include "store_program/follow/catalog_sql.h"
#include "store_protocol/sql_names.h"

namespace cobnut::store_program {
namespace {

// The positions of the dot and of the parenthesis in `table.(a, b)`, or npos.
std::pair<size_t, size_t> find_key_list(Bytes item) {
  bool is_quoted = false;
  size_t dot = Bytes::npos;
  for (size_t at = 0; at < item.size(); at++) {
    if (item[at] == '"') is_quoted = !is_quoted;
    if (item[at] == '(' && dot != Bytes::npos) return {dot, at};
    if (!is_space(item[at])) dot = item[at] == '.' && !is_quoted ? at : Bytes::npos;
  }
  return {Bytes::npos, Bytes::npos};
}

std::vector<TableAndKey> readings_of(Bytes item) {
  const auto [dot, list] = find_key_list(item);
  const auto names = split_names(item.substr(0, dot), '.');
  if (!names || std::ranges::count(*names, "") > 0) return {};
  std::vector<TableAndKey> readings;
  if (list != Bytes::npos) {
    const Bytes columns = item.substr(list);
    const auto key = columns == "()" ? std::vector<std::string>() : parse_name_list(columns);
    if (key && item.ends_with(')')) readings.push_back({*names, *key});
  } else {
    readings = {{{names->begin(), names->end() - 1}, {names->back()}}, {*names, {}}};
  }
  std::erase_if(readings,
                [](const auto& each) { return each.table.empty() || each.table.size() > 2; });
  return readings;
}

// Splits at each arrow outside of quotes. A quote counts only where a name could begin.
std::vector<Bytes> split_at_arrows(Bytes text) {
  std::vector<Bytes> parts;
  bool is_quoted = false, begins_name = true;
  size_t begin = 0;
  for (size_t at = 0; at < text.size(); at++) {
    if (text[at] == '"' && begins_name) is_quoted = !is_quoted;
    if (is_quoted || is_space(text[at]) || text[at] == '"') continue;
    begins_name = Bytes(",.(").find(text[at]) != Bytes::npos;
    if (!text.substr(at).starts_with("->")) continue;
    parts.push_back(text.substr(begin, at - begin));
    begin = ++at + 1;
    begins_name = true;
  }
  parts.push_back(text.substr(begin));
  return parts;
}

// The sides of each item. A path has two.
std::vector<std::vector<Bytes>> split_sides(Bytes text) {
  std::vector<std::vector<Bytes>> items(1);
  for (const Bytes part : split_at_arrows(text)) {
    bool is_first = true;
    for (const Bytes side : split_items(part)) {
      if (!std::exchange(is_first, false)) items.emplace_back();
      items.back().push_back(side);
    }
  }
  return items;
}

Result<TableListItem> parse_path(std::span<const Bytes> sides) {
  TableListItem item;
  std::vector<TableAndKey> ends;
  for (const Bytes& side : sides) {
    item.text.append(&side == sides.data() ? "" : " -> ").append(side);
    for (const TableAndKey& reading : readings_of(side)) {
      if (!reading.key.empty()) ends.push_back(reading);
    }
  }
  if (sides.size() != 2 || ends.size() != 2 || ends[0].key.size() != ends[1].key.size()) {
    return Error{
        "follow-tables has " + in_quotes(item.text) +
        ", but a path is TABLE.COLUMN -> TABLE.COLUMN, with one arrow, and as many columns "
        "on each side"};
  }
  item.readings = {ends[0]};
  item.target = ends[1];
  return item;
}

std::string as_list_names(std::span<const std::string> names, Bytes separator) {
  const auto is_plain = [](uint8_t c) { return c == '_' || c >= 0x80 || std::isalnum(c) != 0; };
  return join(names, separator, [&](const std::string& name) {
    return std::ranges::all_of(name, is_plain) ? name : qualified_name({&name, 1});
  });
}

}  // namespace

Result<std::vector<TableListItem>> parse_table_list(Bytes text) {
  std::vector<TableListItem> items;
  if (text.empty()) return items;
  for (const std::vector<Bytes>& sides : split_sides(text)) {
    if (items.size() == kTableListItemsMax) return Error{"follow-tables has too many items"};
    if (sides.size() > 1) {
      Result<TableListItem> path = parse_path(sides);
      RETURN_IF_ERROR(path);
      items.push_back(*path);
      continue;
    }
    items.push_back({std::string(sides[0]), readings_of(sides[0]), std::nullopt});
    if (!items.back().readings.empty()) continue;
    return Error{
        "follow-tables has " + in_quotes(sides[0]) +
        ", but takes TABLE, TABLE.COLUMN or TABLE.(COLUMN, COLUMN), each perhaps after SCHEMA."};
  }
  return items;
}

std::string as_list_text(const TableAndKey& table) {
  const std::string name = as_list_names(table.table, "."), key = as_list_names(table.key, ", ");
  return table.key.empty()       ? name
         : table.key.size() == 1 ? name + "." + key
                                 : name + ".(" + key + ")";
}

}  // namespace cobnut::store_program

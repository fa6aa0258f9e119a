#include "store_program/follow/table_list.h"

#include <algorithm>

#include "base/quoting.h"
#include "store_program/driver.h"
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

}  // namespace

Result<std::vector<TableListItem>> parse_table_list(Bytes text) {
  std::vector<TableListItem> items;
  if (text.empty()) return items;
  for (const Bytes item : split_items(text)) {
    items.push_back({std::string(item), readings_of(item)});
    if (!items.back().readings.empty()) continue;
    return Error{
        "follow-tables has " + in_quotes(item) +
        ", but takes TABLE, TABLE.COLUMN or TABLE.(COLUMN, COLUMN), each perhaps after SCHEMA."};
  }
  return items;
}

}  // namespace cobnut::store_program

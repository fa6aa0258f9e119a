// No text crashes a parser, or gives NaN for a time. Any text comes back from an array that quotes
// it, and columns that are accepted come back from their record.
#include <cmath>

#include "base/assert.h"
#include "search/columns/column_text.h"
#include "types/json/testing/test_json.h"

using namespace cobnut;
using namespace cobnut::search;

namespace {

constexpr Bytes kCellWords[] = {
    "1",     "12",   "999999999999", "2000-02-29", "-", "+", ":", ".",  " ",  "T",    "P", "M",
    " days", " ago", "@ ",           " BC",        "{", "}", ",", "\"", "\\", "NULL", "(", ")",
    "$",     "Z",    "[0:1]=",       " year"};

void try_cell(Bytes text) {
  for (const auto seconds : {parse_sql_timestamp(text), parse_sql_interval(text)})
    ASSERT(!seconds || std::isfinite(*seconds));
  for (uint8_t kind = 0; kind < ColumnType::kKinds; kind++)
    (void)number_of_column({static_cast<ColumnType::Kind>(kind), kind % 2 == 0, 2}, text);
  (void)parse_sql_point(text);
  std::string array = "{\"";
  for (const char c : text) array.append(c == '"' || c == '\\' ? "\\" : "").push_back(c);
  ASSERT(parse_sql_array(array + "\"}") == std::vector{std::string(text)});
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const Bytes input(reinterpret_cast<const char*>(data), size);
  try_cell(input);
  for (const size_t words : {size_t{3}, size_t{6}, size})
    try_cell(json::spelled(input.substr(0, words), kCellWords));
  if (const std::optional<TypedColumns> columns = decode_columns(input))
    ASSERT(decode_columns(encode_columns(*columns)) == columns);
  return 0;
}

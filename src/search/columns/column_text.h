// Reads the texts that PostgreSQL, MySQL and SQLite print for the values of their columns. Any
// thread, no state. Each function takes time in proportion to its text.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "store_protocol/column_types.h"

namespace cobnut::search {

// Unix seconds for "2030-01-31 23:59:00.5+05:30 BC", of which only the date is required. A time
// without a zone is in UTC.
std::optional<double> parse_sql_timestamp(Bytes text);
// Seconds for an interval in any IntervalStyle, or for a time of day. As in extract(epoch), a year
// has 365.25 days and a month has 30.
std::optional<double> parse_sql_interval(Bytes text);
// The amount, in any lc_monetary whose currency has so many decimals.
std::optional<double> parse_sql_money(Bytes text, uint32_t decimals);
std::optional<bool> parse_sql_boolean(Bytes text);

struct SqlPoint {
  double x, y;
};
std::optional<SqlPoint> parse_sql_point(Bytes text);  // "(x,y)", or the bytes of MySQL's POINT

// The elements of a PostgreSQL array of any dimensions, without its NULLs.
std::optional<std::vector<std::string>> parse_sql_array(Bytes text);

// The number for one value or element. It is NaN for a value that has none: NaN, or MySQL's zero
// date. Nothing: the text is invalid.
std::optional<double> number_of_cell(const ColumnType& type, Bytes text);
// The same, but for an array it is the first element's. An empty array gives NaN.
std::optional<double> number_of_column(const ColumnType& type, Bytes text);

}  // namespace cobnut::search

#include "search/columns/column_text.h"

#include <doctest/doctest.h>

#include <cmath>

namespace cobnut::search {
namespace {

// The expected numbers are those of PostgreSQL's extract(epoch).
TEST_CASE("columns: timestamps and dates are Unix seconds") {
  CHECK(parse_sql_timestamp("1970-01-01") == 0);
  CHECK(parse_sql_timestamp("2000-02-29 12:00:00") == 951'825'600);
  CHECK(parse_sql_timestamp("2000-02-29 17:30:00.25+05:30") == 951'825'600.25);
  CHECK(parse_sql_timestamp("2000-02-29 04:00:00-08") == 951'825'600);
  CHECK(parse_sql_timestamp("2000-02-29T12:00Z") == 951'825'600);
  CHECK(parse_sql_timestamp("1969-12-31 23:59:59.5") == -0.5);
  CHECK(parse_sql_timestamp("0001-12-31 BC") == -62'135'683'200);
  for (const Bytes bad : {"", "2000", "2000-13-01", "2000-01-01 12", "2000-01-01 x", "today"})
    CHECK(!parse_sql_timestamp(bad));
}

TEST_CASE("columns: an interval has the same seconds in each style") {
  constexpr double kDay = 86'400, kPositive = (365.25 + 60 + 3) * kDay + 14'706.5;
  for (const Bytes text : {"1 year 2 mons 3 days 04:05:06.5", "+1-2 +3 +4:05:06.5",
                           "@ 1 year 2 mons 3 days 4 hours 5 mins 6.5 secs", "P1Y2M3DT4H5M6.5S"})
    CHECK(parse_sql_interval(text) == kPositive);
  for (const Bytes text : {"-3 days -04:00:00", "-3 4:00:00", "@ 3 days 4 hours ago", "P-3DT-4H"})
    CHECK(parse_sql_interval(text) == -3 * kDay - 14'400);
  for (const Bytes text : {"-3 days +04:00:00", "+0-0 -3 +4:00:00", "@ 3 days -4 hours ago"})
    CHECK(parse_sql_interval(text) == -3 * kDay + 14'400);
  CHECK(parse_sql_interval("-1-2") == -(365.25 + 60) * kDay);
  CHECK(parse_sql_interval("@ 0") == 0);
  CHECK(parse_sql_interval("-838:59:59") == -3'020'399);
  CHECK(parse_sql_interval("12:00:00+02") == 36'000);
  for (const Bytes bad : {"", "P", "3 fortnights", "1 day ", "2000-01-01", "1:"})
    CHECK(!parse_sql_interval(bad));
}

TEST_CASE("columns: money in any locale") {
  CHECK(parse_sql_money("$1,234.56", 2) == 1234.56);
  CHECK(parse_sql_money("-$0.05", 2) == -0.05);
  CHECK(parse_sql_money("($7.00)", 2) == -7);
  CHECK(parse_sql_money("-1.234,56 €", 2) == -1234.56);
  CHECK(parse_sql_money("Fr. 1'234.50", 2) == 1234.5);
  CHECK(parse_sql_money("￥1,234", 0) == 1234);
  CHECK(parse_sql_money("$1,234", 2) == 1234);
  CHECK(!parse_sql_money("$", 2));
}

TEST_CASE("columns: the elements of arrays") {
  using Elements = std::vector<std::string>;
  CHECK(parse_sql_array("{}") == Elements{});
  CHECK(parse_sql_array(R"({a,"b, c",NULL,"NULL","","\"\\"})") ==
        Elements{"a", "b, c", "NULL", "", R"("\)"});
  CHECK(parse_sql_array("[0:1][-1:0]={{1,2},{3,4}}") == Elements{"1", "2", "3", "4"});
  CHECK(parse_sql_array("{ a b , c }") == Elements{"a b", "c"});
  for (const Bytes bad : {"", "a", "{", "{a", "{a,}", "{,a}", "{a}}", "{\"a}", "{a}b", "{{a}"})
    CHECK(!parse_sql_array(bad));
}

TEST_CASE("columns: numbers of cells") {
  using enum ColumnType::Kind;
  CHECK(number_of_cell({kBoolean}, "t") == 1);
  CHECK(number_of_cell({kTimestamp}, "-infinity") == -INFINITY);
  CHECK(number_of_cell({kTimestamp}, "1700000000") == 1'700'000'000);
  CHECK(number_of_cell({kNumber}, "1970-01-02") == 86'400);
  CHECK(std::isnan(number_of_cell({kTimestamp}, "0000-00-00 00:00:00").value_or(0)));
  CHECK(!number_of_cell({kText}, "1970-01-02"));
  CHECK(number_of_column({kNumber, true}, "{NULL,NaN,4,1}") == 4);
  CHECK(parse_sql_point("(1.5,-2)").value_or(SqlPoint{}).y == -2);
}

TEST_CASE("columns: their types come back from a record") {
  const TypedColumns columns = {{"a b", {ColumnType::kTimestamp}, 3, "timestamp"},
                                {"m", {ColumnType::kMoney, true, 2}, 0, ""}};
  const std::string text = encode_columns(columns);
  CHECK(decode_columns(text) == columns);
  CHECK(!decode_columns(Bytes(text).substr(0, text.size() - 1)));
}

}  // namespace
}  // namespace cobnut::search

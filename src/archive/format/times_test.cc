#include "archive/format/times.h"

#include <doctest/doctest.h>

#include <cstdlib>
#include <ctime>

namespace cobnut::archive {
namespace {

std::string in_utc(Bytes text) {
  const std::optional<int64_t> ms = parse_time(text);
  return ms ? utc_text(*ms) : "refused";
}

TEST_CASE("times with and without a zone") {
  setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
  tzset();
  CHECK(in_utc("2027-01-05 14:02:10") == "2027-01-05T13:02:10.000Z");
  CHECK(in_utc("2027-07-05T14:02") == "2027-07-05T12:02:00.000Z");
  CHECK(in_utc("2027-01-05 14:02:10.5 UTC") == "2027-01-05T14:02:10.500Z");
  CHECK(in_utc("2027-01-05T23:02:10.123999-0330") == "2027-01-06T02:32:10.123Z");
  CHECK(in_utc("2027-10-31 02:30+02:00") == "2027-10-31T00:30:00.000Z");
  for (const Bytes text :
       {"2027-10-31 02:30", "2027-03-28 02:30", "2027-02-30 10:00Z", "2027-01-05",
        "2027-01-05 24:00", "2027-01-05 14:02 CET", "1969-01-01 00:00Z", ""})
    CHECK_MESSAGE(in_utc(text) == "refused", std::string(text));
  unsetenv("TZ");
  tzset();
}

TEST_CASE("a time ago") {
  CHECK(parse_time_ago("10m ago", 1'000'000) == 400'000);
  CHECK(parse_time_ago("1 minute ago", 1'000'000) == 940'000);
  CHECK(parse_time_ago("5ms ago", 1'000'000) == 999'995);
  for (const Bytes text : {"1 month ago", "10 ago", "none ago", "1d ago", "10m"})
    CHECK_MESSAGE(!parse_time_ago(text, 1'000'000), std::string(text));
}

TEST_CASE("the times that the server prints, and those that people type") {
  const int64_t now_ms = *parse_time("2027-01-05 14:00Z");
  const std::pair<Bytes, Bytes> cases[] = {
      {"1798918128693", "2027-01-02T19:28:48.693Z"}, {"1798918128", "2027-01-02T19:28:48.000Z"},
      {"13:02:10Z", "2027-01-05T13:02:10.000Z"},     {"14:02:10 GMT", "2027-01-04T14:02:10.000Z"},
      {"01:30+12:00", "2027-01-05T13:30:00.000Z"},   {"10 mins ago", "2027-01-05T13:50:00.000Z"},
      {"1h30m ago", "2027-01-05T12:30:00.000Z"},     {"now", "2027-01-05T14:00:00.000Z"}};
  for (const auto& [text, wanted] : cases)
    CHECK_MESSAGE(utc_text(parse_until(text, now_ms).value_or(0)) == wanted, std::string(text));
  for (const Bytes text : {"20270105", "202701051400", "25:00", "1h30 ago", " ago"})
    CHECK_MESSAGE(!parse_until(text, now_ms), std::string(text));
}

}  // namespace
}  // namespace cobnut::archive

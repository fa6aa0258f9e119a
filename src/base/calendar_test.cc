#include "base/calendar.h"

#include <doctest/doctest.h>

using namespace cobnut;

TEST_CASE("format_utc prints a time in the given format") {
  CHECK(format_utc(0) == "1970-01-01 00:00:00");
  CHECK(format_utc(-1) == "1969-12-31 23:59:59");
  CHECK(format_utc(1'709'210'096, "%Y%m%dT%H%M%SZ") == "20240229T123456Z");
  CHECK(format_utc(253'402'300'799) == "9999-12-31 23:59:59");
  CHECK(format_utc(INT64_MAX) == "?");
}

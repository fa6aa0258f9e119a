#include "base/numbers.h"

#include <doctest/doctest.h>

#include <bit>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <limits>
#include <random>
#include <utility>

using namespace cobnut;

TEST_CASE("parse_int takes exactly what Redis encodes as an integer") {
  CHECK(parse_int("0") == 0);
  CHECK(parse_int("-1") == -1);
  CHECK(parse_int("9223372036854775807") == INT64_MAX);
  CHECK(parse_int("-9223372036854775808") == INT64_MIN);
  for (const char* text : {"", "-", "+1", " 1", "1 ", "01", "-0", "-01", "00", "1.0", "0x10", "1e3",
                           "9223372036854775808", "-9223372036854775809", "18446744073709551616",
                           "99999999999999999999", "100000000000000000000", "1\n", "--1"}) {
    CAPTURE(text);
    CHECK_FALSE(parse_int(text));
  }
  CHECK_FALSE(parse_int(Bytes("1\0", 2)));
}

TEST_CASE("parse_uint") {
  CHECK(parse_uint("18446744073709551615") == UINT64_MAX);
  CHECK(parse_uint("0") == 0u);
  CHECK_FALSE(parse_uint("18446744073709551616"));
  CHECK_FALSE(parse_uint("-1"));
  CHECK_FALSE(parse_uint("007"));
}

TEST_CASE("format_int writes every length and both ends") {
  for (int64_t value : {INT64_C(0), INT64_C(9), INT64_C(10), INT64_C(99), INT64_C(100),
                        INT64_C(12345), INT64_C(-7), INT64_MAX, INT64_MIN}) {
    CHECK(to_text(value) == std::to_string(value));
    CHECK(parse_int(to_text(value)) == value);
  }
  uint64_t power = 1;
  for (int i = 0; i < 20; ++i, power *= 10) {
    char buffer[kIntTextMax];
    CHECK(std::string(buffer, format_uint(power, buffer)) == std::to_string(power));
    CHECK(std::string(buffer, format_uint(power - 1, buffer)) == std::to_string(power - 1));
  }
}

TEST_CASE("floating point as Redis reads it") {
  CHECK(parse_double("3.0e3") == 3000.0);
  CHECK(parse_double("inf") == std::numeric_limits<double>::infinity());
  CHECK(parse_double("-Infinity") == -std::numeric_limits<double>::infinity());
  CHECK(parse_double("0x10") == 16.0);
  CHECK(parse_double("+1.5") == 1.5);
  for (const char* text : {"", " 1", "1 ", "nan", "-nan", "abc", "1x", "1e400", "1e-400", "\t1"}) {
    CAPTURE(text);
    CHECK_FALSE(parse_double(text));
  }
  CHECK(parse_long_double("1e400"));
  CHECK_FALSE(parse_long_double("1e5000"));
  CHECK_FALSE(parse_long_double(Bytes("1\0", 2)));
  CHECK_FALSE(parse_long_double(std::string(6000, '1')));
}

TEST_CASE("format_long_double is INCRBYFLOAT's text") {
  CHECK(format_long_double(*parse_long_double("10.5") + *parse_long_double("0.1")) == "10.6");
  CHECK(format_long_double(3.0L) == "3");
  CHECK(format_long_double(5.0e3L) == "5000");
  CHECK(format_long_double(-0.0L) == "0");
  CHECK(format_long_double(1e-18L) == "0");
  CHECK(format_long_double(-1e-18L) == "0");
  CHECK(format_long_double(100.0L) == "100");
  CHECK(format_long_double(-1.25L) == "-1.25");
}

TEST_CASE("long doubles are read and written as the C library does") {
  for (const char* text : {"-", ".", "-.", "1..", "1.2.3", "--1", "1-"})
    CHECK_FALSE(parse_long_double(text));
  CHECK(std::signbit(*parse_long_double("-0.0")));
  std::mt19937_64 random(3);
  for (int round = 0; round < 10'000; round++) {
    std::string text(1 + random() % 22, '9');
    for (char& c : text) c = round % 16 == 0 ? c : static_cast<char>('0' + random() % 10);
    if (random() % 4 != 0) text.insert(random() % (text.size() + 1), 1, '.');
    if (random() % 2 != 0) text.insert(0, 1, '-');
    const long double read = std::strtold(text.c_str(), nullptr);
    REQUIRE(parse_long_double(text) == read);
    const auto mantissa = static_cast<long double>(random() >> round % 64);
    const long double tie = std::ldexp(mantissa, -18);  // if the mantissa is odd
    for (const long double value : {read, tie, std::ldexp(-mantissa, round % 151 - 140)}) {
      char printed[64];
      std::string expected(printed, std::snprintf(printed, sizeof printed, "%.17Lf", value));
      while (expected.back() == '0') expected.pop_back();
      if (expected.back() == '.') expected.pop_back();
      REQUIRE(format_long_double(value) == (expected == "-0" ? "0" : expected));
    }
  }
}

TEST_CASE("format_double writes what Redis 7.2 replies") {
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  const std::pair<double, const char*> texts[] = {
      {0, "0"},
      {-0.0, "-0"},
      {3, "3"},
      {0.1, "0.1"},
      {-192.31423, "-192.31423"},
      {0.00012, "0.00012"},
      {1.5e-10, "1.5e-10"},
      {0.000123456789, "1.23456789e-4"},
      {0.0000123456789, "1.23456789e-5"},
      {1e17, "100000000000000000"},
      {1e20, "1e+20"},
      {9223372036854775808.0, "9223372036854776000"},
      {15535.174686575727, "1.5535174686575727e+4"},
      {8359.036837162299, "8359.036837162299"},
      {5e-324, "5e-324"},
      {-1.7976931348623157e308, "-1.7976931348623157e+308"},
      {kInfinity, "inf"},
      {-kInfinity, "-inf"},
      {std::nan(""), "nan"},
  };
  for (const auto& [value, text] : texts) CHECK(format_double(value) == text);
  char text[kDoubleTextMax];
  CHECK(Bytes(text, format_decimal(100000000, text)) == "1e+8");
  CHECK(Bytes(text, format_decimal(10000000, text)) == "10000000");
}

TEST_CASE("format_double is read back equal, and fits its buffer") {
  std::mt19937_64 random(1);
  for (int i = 0; i < 100'000; i++) {
    const double value = i % 2 == 0 ? std::bit_cast<double>(random())
                                    : static_cast<double>(random()) * std::pow(10, i % 41 - 30);
    if (!std::isfinite(value)) continue;
    char text[kDoubleTextMax];
    const size_t size = format_double(value, text);
    REQUIRE(size <= 25);
    REQUIRE(parse_double({text, size}) == value);
  }
}

TEST_CASE("parse_memory") {
  CHECK(parse_memory("100") == 100u);
  CHECK(parse_memory("1k") == 1000u);
  CHECK(parse_memory("64KB") == 65536u);
  CHECK(parse_memory("2gb") == 2147483648u);
  CHECK(parse_memory("5b") == 5u);
  for (const char* text :
       {"18446744073709551616", "18446744073709551615k", "99999999999999999999gb"})
    CHECK(parse_memory(text) == UINT64_MAX);
  for (const char* text : {"", "kb", "b"}) CHECK(parse_memory(text) == 0u);
  for (const char* text : {"-1", "1t", " ", "1 kb", "1.5mb"}) CHECK_FALSE(parse_memory(text));
}

#include "base/decimal.h"

#include <doctest/doctest.h>

#include <random>
#include <string>

using namespace cobnut;

TEST_CASE("decimals: sums are exact, and are spelled as HINCRBYFLOAT spells them") {
  CHECK(add_decimals("5200.00", "10.43") == "5210.43");
  CHECK(add_decimals("0.1", "0.2") == "0.3");
  CHECK(add_decimals("99.5", "+.5") == "100");
  CHECK(add_decimals("007.", "-7.250") == "-0.25");
  CHECK(add_decimals("-0", "-0.0") == "0");
  CHECK(add_decimals("5.0e3", "2E-3") == "5000.002");
  CHECK(add_decimals("99999999999999999999999999", "1e+0") == "100000000000000000000000000");
  CHECK(subtract_decimals("1", "1e-25") == "0.9999999999999999999999999");
  CHECK(subtract_decimals("-1.5", "-1.50") == "0");
}

TEST_CASE("decimals: a scale rounds half away from zero") {
  CHECK(add_decimals("1", "0.005", 2) == "1.01");
  CHECK(add_decimals("-1", "-0.005", 2) == "-1.01");
  CHECK(add_decimals("1", "0.00499", 2) == "1");
  CHECK(add_decimals("0", "-0.004", 2) == "0");
  CHECK(add_decimals("999", "0.5", 0) == "1000");
  CHECK(add_decimals("1", "0.5", 1000) == "1.5");
}

TEST_CASE("decimals: other texts and too many digits give no result") {
  for (const char* text : {"", "-", ".", "e1", "1e", "1e+", "1e+-1", "--1", "1.2.3", "1e1.5", " 1",
                           "1 ", "0x10", "inf", "NaN", "1e5000", "1e-5001", "1e99999999999"}) {
    CAPTURE(text);
    CHECK(!add_decimals(text, "1").has_value());
    CHECK(!subtract_decimals("1", text).has_value());
  }
  CHECK(!add_decimals(std::string(kDecimalDigitsMax + 1, '1'), "1").has_value());
  CHECK(add_decimals("1e4999", "1e-5000").value().size() == 2 * kDecimalDigitsMax + 1);
}

TEST_CASE("decimals: random sums and differences equal those of integers") {
  std::mt19937 random(1);
  std::uniform_int_distribution<int> numbers(-20'000, 20'000);
  for (int i = 0; i < 2000; i++) {
    const int a = numbers(random), b = numbers(random);
    REQUIRE(add_decimals(std::to_string(a), std::to_string(b)) == std::to_string(a + b));
    REQUIRE(subtract_decimals(std::to_string(a) + "e-3", std::to_string(b) + "e-2") ==
            add_decimals(std::to_string(a - 10 * b) + "e-3", "0"));
  }
}

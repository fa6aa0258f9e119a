#include "search/expression/expression.h"

#include <doctest/doctest.h>

namespace cobnut::search::expressions {
namespace {

// The result as text, or the error. Each property has the value `property`.
std::string evaluated(const std::string& text, Value property = {}) {
  if (const Result<Expression> bare = Expression::parse(text); !bare) return bare.error();
  const Expression expression = *Expression::parse("to_str(" + text + ")");
  Budget budget;
  Evaluator evaluator(expression, budget);
  const Value result = evaluator.evaluate(std::vector(expression.properties().size(), property));
  return budget.ok() ? std::string(result.string()) : budget.error();
}

TEST_CASE("search expressions have their values") {
  static constexpr const char* kCases[][2] = {
      {" 1 + 2*3 ", "7"},
      {"8-2-1", "5"},
      {"2^3^2", "512"},
      {"2^-1", "0.5"},
      {"7.5 % 2", "1.5"},
      {"1/3", "0.333333333333"},
      {"2^62", "4611686018427387904"},
      {"2^63", "9.22337203685e+18"},
      {"1/0", "nan"},
      {"inf-inf", "nan"},
      {"0*-1", "0"},
      {"'2'+''", "2"},
      {"'10' < '9'", "1"},
      {"'10' < 9", "0"},
      {"'a' == 0", "0"},
      {"1 <= 1 && 2 != 3", "1"},
      {"1 || 0 && 0", "1"},
      {"!1 == 2", "1"},
      {"!1 || 5", "1"},
      {"0 && 'a'+1", "0"},
      {"case(exists(@a), 'a'+1, 'none')", "none"},
      {"case('x', 1, 2)", "1"},
      {"@a + 1", "(null)"},
      {"@a < 1", "0"},
      {"@a == NULL", "1"},
      {"strlen(@a\\-b)", "(null)"},
      {"log2(8) + sqrt(abs(-4)) + ceil(.5) + floor(exp(1)) + log(1)", "8"},
      {"abs('a')", "nan"},
      {R"(UPPER('it\'s "\d"'))", R"(IT'S "\D")"},
      {"lower(1)", "(null)"},
      {"contains('aaa', 'aa')", "2"},
      {"contains('abc', '')", "4"},
      {"startswith('abc', 'ab')", "1"},
      {"substr('hello', -3, 2)", "ll"},
      {"substr('hello', 1, -1)", "ell"},
      {"substr('hello', -9, inf)", ""},
      {"format('%s%% of %s', 1.5, 'x')", "1.5% of x"},
      {"split(' a b ,, c,')", "a b,c"},
      {"split('-a-;b', ';', '-')", "a,b"},
      {"timefmt(1709213825)", "2024-02-29T13:37:05Z"},
      {"timefmt(month(1709213825))", "2024-02-01T00:00:00Z"},
      {"timefmt(hour(1709213825), '%T')", "13:00:00"},
      {"dayofyear(1709213825)", "59"},
      {"year(inf)", "(null)"},
      {"day(-1)", "(null)"},
      {"parsetime('1970-01-02 +0100', '%F %z')", "82800"},
      {"geodistance('0,0', 0, 1)", "111226.3"},
      {"geodistance(0, 1, '0, 0')", "111226.3"},
      {"geodistance(1, 2)", "nan"},
      {"1 +", "Syntax error at offset 3 near ''"},
      {"1 2", "Syntax error at offset 2 near '2'"},
      {"'a", "Syntax error at offset 2 near ''"},
      {"foo", "Unknown symbol 'foo'"},
      {"foo()", "Unknown function name 'foo'"},
      {"abs()", "Invalid number of arguments for function 'abs'"},
      {"1 + 'a'", "Invalid type for argument 2 of '+': expected a number"},
      {"format('%s')", "Not enough arguments for format"},
      {"format('%')", "Unknown format specifier passed"},
  };
  for (const auto& each : kCases)
    CHECK_MESSAGE(evaluated(each[0]) == each[1], std::string(each[0]));
}

TEST_CASE("search expressions are limited in depth, size and work") {
  for (const char opening : {'(', '-', '!'})
    CHECK(evaluated(std::string(100'000, opening)) == "ERR the expression is nested too deeply");
  CHECK(evaluated(std::string(Expression::kBytesMax + 1, '1')) ==
        "ERR the expression is longer than 256 KiB");
  std::string chain = "0";
  for (int i = 0; i < 1000; ++i) chain += "+1";
  CHECK(evaluated(chain) == "1000");

  const std::string large(5 << 20, 'a');
  const Value value(large);
  CHECK(evaluated("format('%s%s', @a, @a)", value) ==
        "ERR an expression makes a string of more than 8 MiB");
  CHECK(Expression::parse("strlen(@a)")->accepts({&value, 1}));
  CHECK(!Expression::parse("contains(@a, substr(@a, 0, 2^20))")->accepts({&value, 1}));
}

}  // namespace
}  // namespace cobnut::search::expressions

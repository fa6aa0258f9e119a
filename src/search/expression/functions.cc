// The calling of functions, the operators, and the functions of numbers and points.
#include "search/expression/functions.h"

#include <cmath>
#include <functional>
#include <limits>

#include "base/format.h"
#include "base/text.h"
#include "types/geo/geohash.h"

namespace cobnut::search::expressions {
namespace {

constexpr double kNan = std::numeric_limits<double>::quiet_NaN();

template <typename Operation>
Value arithmetic(const BuiltinCall& call) {
  return Value(Operation()(call[0].number(), call[1].number()));
}

Value divide(const BuiltinCall& call) {
  return Value(call[1].number() == 0 ? kNan : call[0].number() / call[1].number());
}

Value modulo(const BuiltinCall& call) {
  return Value(std::fmod(call[0].number(), call[1].number()));
}
Value power(const BuiltinCall& call) { return Value(std::pow(call[0].number(), call[1].number())); }

// Beside a number, a string counts as the number that it spells.
bool are_equal(Value a, Value b) {
  if (a.is_number() || b.is_number()) return a.to_number() == b.to_number();
  return compare_values(a, b) == 0;
}

template <typename Holds>
Value comparison(const BuiltinCall& call) {
  const Value a = call[0], b = call[1];
  if (a.is_nothing() || b.is_nothing()) return Value::boolean(false);
  if (a.kind() == b.kind() && !a.is_number())
    return Value::boolean(Holds()(compare_values(a, b), 0));
  const std::optional<double> x = a.to_number(), y = b.to_number();
  if (!x || !y) return call.fail("Could not convert value to a number for a comparison");
  return Value::boolean(Holds()(*x, *y));
}

template <double (*compute)(double)>
Value math(const BuiltinCall& call) {
  return Value(compute(call[0].to_number().value_or(kNan)));
}

// A point is "longitude,latitude", or two arguments.
std::optional<geo::Coordinates> take_point(std::span<const Value>& arguments) {
  if (arguments.empty()) return std::nullopt;
  std::optional<double> longitude, latitude;
  const Bytes text = arguments[0].is_string() ? arguments[0].string() : "";
  const size_t gap = text.find_first_of(", "), second = text.find_first_not_of(", ", gap);
  if (second != Bytes::npos) {
    longitude = parse_double(text.substr(0, gap));
    latitude = parse_double(text.substr(second));
    arguments = arguments.subspan(1);
  } else if (arguments.size() >= 2) {
    longitude = arguments[0].to_number();
    latitude = arguments[1].to_number();
    arguments = arguments.subspan(2);
  }
  if (!longitude || !latitude) return std::nullopt;
  return geo::Coordinates{*longitude, *latitude};
}

Value geodistance(const BuiltinCall& call) {
  std::span<const Value> rest = call.arguments;
  const std::optional<geo::Coordinates> from = take_point(rest), to = take_point(rest);
  if (!from || !to || !rest.empty()) return Value(kNan);
  return Value(std::round(geo::distance_m(*from, *to) * 100) / 100);
}

Value matched_terms(const BuiltinCall& call) {
  const Value terms = call.arguments.back();  // which the parser has added
  if (!terms.is_list()) return Value::null();
  const double limit = call[0].to_number().value_or(0);
  if (limit >= 1 && limit < terms.list().size()) return Value(terms.list().first(limit));
  return terms;
}

constexpr Builtin kBasicFunctions[] = {
    {"+", 2, 2, "nn", arithmetic<std::plus<>>},
    {"-", 2, 2, "nn", arithmetic<std::minus<>>},
    {"*", 2, 2, "nn", arithmetic<std::multiplies<>>},
    {"/", 2, 2, "nn", divide},
    {"%", 2, 2, "nn", modulo},
    {"^", 2, 2, "nn", power},
    {"<", 2, 2, "", comparison<std::less<>>},
    {"<=", 2, 2, "", comparison<std::less_equal<>>},
    {">", 2, 2, "", comparison<std::greater<>>},
    {">=", 2, 2, "", comparison<std::greater_equal<>>},
    {"==", 2, 2, "",
     [](const BuiltinCall& call) { return Value::boolean(are_equal(call[0], call[1])); }},
    {"!=", 2, 2, "",
     [](const BuiltinCall& call) { return Value::boolean(!are_equal(call[0], call[1])); }},
    {"!", 1, 1, "", [](const BuiltinCall& call) { return Value::boolean(!call[0].is_true()); }},
    {"!!", 1, 1, "", [](const BuiltinCall& call) { return Value::boolean(call[0].is_true()); }},
    {"exists", 1, 1, "",
     [](const BuiltinCall& call) { return Value::boolean(!call[0].is_nothing()); }},
    {"to_number", 1, 1, "n", [](const BuiltinCall& call) { return call[0]; }},
    {"abs", 1, 1, "", math<std::fabs>},
    {"ceil", 1, 1, "", math<std::ceil>},
    {"floor", 1, 1, "", math<std::floor>},
    {"exp", 1, 1, "", math<std::exp>},
    {"log", 1, 1, "", math<std::log>},
    {"log2", 1, 1, "", math<std::log2>},
    {"sqrt", 1, 1, "", math<std::sqrt>},
    {"geodistance", 2, 4, "", geodistance},
    {"matched_terms", 0, 1, "", matched_terms},
};

}  // namespace

Value Builtin::call(std::span<Value> arguments, ValuePool& pool, Budget& budget) const {
  const BuiltinCall checked{arguments, pool, budget};
  for (size_t i = 0; i < arguments.size(); ++i) {
    Value& argument = arguments[i];
    if (!budget.step(argument.cost())) return Value::null();
    if (i >= kinds.size() || kinds[i] == '.') continue;
    if (argument.is_nothing()) return Value::null();
    if (kinds[i] == 's' && argument.is_string()) continue;
    const std::optional<double> number = kinds[i] == 'n' ? argument.to_number() : std::nullopt;
    if (!number) {
      return checked.fail(formatted("Invalid type for argument {} of '{}': expected a {}", i + 1,
                                    name, kinds[i] == 's' ? "string" : "number"));
    }
    argument = Value(*number);
  }
  return body(checked);
}

const Builtin* find_function(Bytes name) {
  const std::span<const Builtin> basic = kBasicFunctions;
  for (const auto table : {basic, string_functions(), time_functions()}) {
    for (const Builtin& function : table) {
      if (equal_ignore_case(function.name, name)) return &function;
    }
  }
  return nullptr;
}

}  // namespace cobnut::search::expressions

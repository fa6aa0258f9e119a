// No text harms the parser of expressions, and no value harms a function.
#include <cmath>

#include "search/expression/expression.h"
#include "types/json/testing/test_json.h"

using namespace cobnut;
using namespace cobnut::search;

namespace {

void try_expression(Bytes text, Bytes string) {
  Result<Expression> expression = Expression::parse(text);
  if (!expression) {
    ASSERT(expression.error().find_first_of("\r\n") == Bytes::npos);
    return;
  }
  const Value list[] = {Value(1.5), Value(string)};
  for (const Value value : {Value(), Value(NAN), Value(-1e300), Value(string), Value(list)})
    expression->accepts(std::vector(expression->properties().size(), value));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  constexpr Bytes kTokens[] = {"@a", "1",  "'b'", "inf", "(", ")", ",",  "-",     "%",     "^",
                               "<",  "==", "&&",  "||",  "!", "'", "\\", "case(", "upper("};
  constexpr Bytes kFunctions[] = {"substr(",        "format(",    "split(", "contains(",
                                  "timefmt(",       "parsetime(", "month(", "geodistance(",
                                  "matched_terms(", "case("};
  constexpr Bytes kArguments[] = {"@a,", "@a,", "-2,", "1,", "inf,", "'%s%',", "'1,2',", "'',"};
  const Bytes input(reinterpret_cast<const char*>(data), size);
  try_expression(input, input);
  try_expression(json::spelled(input, kTokens), input);
  for (size_t count = 1; count <= 5 && count < size; ++count) {
    try_expression(json::spelled(input.substr(0, count), kTokens), input);
    std::string call = json::spelled(input.substr(0, 1), kFunctions) +
                       json::spelled(input.substr(1, count), kArguments);
    call.back() = ')';
    try_expression(call, input);
  }
  return 0;
}

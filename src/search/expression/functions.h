// The operators and functions of expressions, as tables. Any thread.
#pragma once

#include <cstddef>
#include <span>

#include "base/bytes.h"
#include "search/expression/value_pool.h"

namespace cobnut::search::expressions {

struct BuiltinCall {
  std::span<const Value> arguments;
  ValuePool& pool;  // for the result
  Budget& budget;

  Value operator[](size_t i) const { return arguments[i]; }
  Bytes string_or(size_t i, Bytes absent) const {
    return i < arguments.size() ? arguments[i].string() : absent;
  }
  Value copy(Bytes text) const { return pool.copy(Value(text), budget); }
  Value fail(std::string error) const {
    budget.fail(std::move(error));
    return Value::null();
  }
};

struct Builtin {
  Bytes name;
  size_t arguments_min, arguments_max;
  // A letter for each of the first arguments: 's' is a string, 'n' a number or a string that spells
  // one, and '.' anything. Null for an 's' or an 'n' makes the result null. Other kinds are errors.
  Bytes kinds;
  Value (*body)(const BuiltinCall&);

  Value call(std::span<Value> arguments, ValuePool& pool, Budget& budget) const;
};

const Builtin* find_function(Bytes name);  // or operator; nullptr: there is none

std::span<const Builtin> string_functions();
std::span<const Builtin> time_functions();

}  // namespace cobnut::search::expressions

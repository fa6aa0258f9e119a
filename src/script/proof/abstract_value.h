// What the proof knows about a Lua value. Each kind also includes nil, false and true: to call or
// index one of these is an error, and redis.call runs no command that has one as an argument.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace cobnut::proof {

enum class Kind : uint8_t {
  kNil,

  // Plain values give no access to tracked ones, so the proof may forget what they are.
  kKey,           // an element of KEYS
  kConstant,      // Bytecode::constants[index]
  kPosition,      // the number `index`, which is at least 1
  kArgument,      // ARGV[index], as the client has sent it
  kTableLibrary,  // `table`
  kReader,        // a function that only reads its arguments, and returns a string or a number
  kPairs,         // pairs or ipairs
  kNext,          // next, or the iterator of pairs or ipairs
  kUnpack,
  kProtectedCall,  // Lua's pcall
  kPlain,          // any plain value

  // The proof knows each variable that may hold a tracked value.
  kClosure,  // a closure of Bytecode::functions[index]
  kKeysTable,
  kArgvTable,  // only in a proof with conditions: otherwise ARGV is plain
  kRedis,
  kRedisCall,  // redis.call or redis.pcall
  kUnknown,    // any value, plain or tracked
};

struct AbstractValue {
  Kind kind = Kind::kNil;
  uint16_t index = 0;

  bool is_plain() const { return kind <= Kind::kPlain; }
  // Whether redis.call may get it in the place of a key.
  bool is_declared() const { return kind == Kind::kKey || kind == Kind::kNil; }
  bool operator==(const AbstractValue&) const = default;
};

// The most precise value that includes both.
inline AbstractValue join(AbstractValue a, AbstractValue b) {
  if (a == b || b.kind == Kind::kNil) return a;
  if (a.kind == Kind::kNil) return b;
  return {a.is_plain() && b.is_plain() ? Kind::kPlain : Kind::kUnknown};
}

// Arguments or results: `fixed`, and then any number of values like `rest`, which is plain.
struct AbstractList {
  std::vector<AbstractValue> fixed;
  AbstractValue rest;

  AbstractValue operator[](size_t i) const { return i < fixed.size() ? fixed[i] : rest; }
  bool operator==(const AbstractList&) const = default;
};

}  // namespace cobnut::proof

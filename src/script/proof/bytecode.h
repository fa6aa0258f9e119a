// The bytecode of Lua 5.1, as lua_dump() writes it. Lua's public headers do not describe it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"

struct lua_State;

namespace cobnut::proof {

// In the order of their numbers.
enum class Opcode : uint8_t {
  kMove,
  kLoadConstant,
  kLoadBool,
  kLoadNil,
  kGetUpvalue,
  kGetGlobal,
  kGetTable,
  kSetGlobal,
  kSetUpvalue,
  kSetTable,
  kNewTable,
  kSelf,
  kAdd,
  kSubtract,
  kMultiply,
  kDivide,
  kModulo,
  kPower,
  kNegate,
  kNot,
  kLength,
  kConcat,
  kJump,
  kEqual,
  kLess,
  kLessEqual,
  kTest,
  kTestSet,
  kCall,
  kTailCall,
  kReturn,
  kForLoop,
  kForPrepare,
  kIteratorLoop,
  kSetList,
  kClose,
  kClosure,
  kVararg,
};

struct Instruction {
  // An operand that may name a register or a constant names a constant from this number on.
  static constexpr size_t kFirstConstant = 256;

  uint32_t bits;

  Opcode opcode() const { return static_cast<Opcode>(bits & 0x3f); }
  size_t a() const { return (bits >> 6) & 0xff; }
  size_t b() const { return bits >> 23; }
  size_t c() const { return (bits >> 14) & 0x1ff; }
  size_t bx() const { return bits >> 14; }
  // Where a jump at `pc` leads. Its offset is stored with a bias.
  size_t target(size_t pc) const { return pc + 1 + bx() - 0x1ffff; }
};

// A function of the script.
struct Prototype {
  size_t upvalues = 0, parameters = 0, registers = 0;
  bool has_arg_table = false;    // the local `arg` follows the parameters
  size_t first_constant = 0;     // in Bytecode::constants
  std::vector<size_t> children;  // in Bytecode::functions
  Bytes code, lines;             // four bytes for each instruction

  size_t size() const { return code.size() / sizeof(Instruction); }
  Instruction instruction(size_t pc) const;
  int line(size_t pc) const;
};

class Bytecode {
 public:
  // The longest dump. With it, the number of a function or a constant fits into 16 bits.
  static constexpr size_t kBytesMax = size_t{64} << 10;

  // Reads the Lua function on top of the stack.
  explicit Bytecode(lua_State* lua);
  Bytecode(const Bytecode&) = delete;
  Bytecode& operator=(const Bytecode&) = delete;

  // Each comes before those that it contains. Empty: the dump is too long, or has another format.
  std::vector<Prototype> functions;
  std::vector<Bytes> constants;  // empty for those that are not strings
  std::vector<double> numbers;   // like `constants`; 0 for those that are not numbers

 private:
  Bytes take(size_t bytes);
  template <typename T>
  size_t take_number();
  Bytes take_string();
  void read_function();

  std::string dump_;
  Bytes unread_;
};

}  // namespace cobnut::proof

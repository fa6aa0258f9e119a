// An expression in postfix order. Jumps go forward only, so a run takes at most one pass, and needs
// no recursion however long a chain of operators is.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "search/expression/functions.h"

namespace cobnut::search::expressions {

struct Instruction {
  enum class Code : uint8_t {
    kConstant,    // pushes `constant`, a number or null
    kString,      // pushes strings[operand]
    kProperty,    // pushes the value of properties[operand]
    kCall,        // replaces `operand` arguments by the result of `function`
    kJump,        // to the instruction `operand`
    kJumpUnless,  // pops a value, and jumps if it is false
  };

  Code code;
  uint32_t operand = 0;
  const Builtin* function = nullptr;
  Value constant = {};
};

struct Program {
  std::vector<Instruction> instructions;
  std::vector<std::string> strings, properties;
};

Result<Program> compile(Bytes text);

}  // namespace cobnut::search::expressions

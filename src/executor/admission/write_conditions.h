// What the words of a write say about the keys that it needs. A full map makes no room for a write
// whose condition fails, and does not refuse it (map_limits.h). Pure.
#pragma once

#include "command/command.h"

namespace cobnut {

enum class WritesIf : uint8_t {
  kAlways,        // or the condition concerns the value
  kKeyExists,     // SET XX, LPUSHX
  kKeyIsAbsent,   // SET NX
  kSourceExists,  // RENAME, LMOVE: the source is word 1
};

WritesIf condition_of(const CommandSpec& spec, const Args& args);

}  // namespace cobnut

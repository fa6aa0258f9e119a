// What the proof knows about the globals of scripts and about commands. Pure.
#pragma once

#include <span>

#include "base/bytes.h"
#include "command_api/table.h"
#include "script/proof/abstract_value.h"

namespace cobnut::proof {

// Both return kUnknown for what a proven script may not read. `name` is empty if the index is not
// a constant string.
Kind kind_of_global(Bytes name);
Kind kind_of_field(Kind table, Bytes name);

// Why redis.call with these arguments may use more than KEYS. Empty: it cannot.
Bytes command_obstacle(const AbstractList& argv, std::span<const Bytes> constants,
                       const CommandTable& commands);
bool is_time_command(AbstractValue name, std::span<const Bytes> constants,
                     const CommandTable& commands);

}  // namespace cobnut::proof

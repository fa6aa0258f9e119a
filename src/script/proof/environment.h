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

inline constexpr Bytes kComputedCommand = "the command is neither a constant nor ARGV[n]";

// Why redis.call with these arguments may use more than KEYS. Empty: it cannot.
Bytes command_obstacle(const AbstractList& argv, std::span<const Bytes> constants,
                       const CommandTable& commands);
// The same, if the command is known to be this one.
Bytes row_obstacle(const CommandSpec& spec, const AbstractList& argv);

inline bool is_time_command(const CommandSpec& spec) { return spec.name == "time"; }
bool is_time_command(AbstractValue name, std::span<const Bytes> constants,
                     const CommandTable& commands);

}  // namespace cobnut::proof

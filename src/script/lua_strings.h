// Lua keeps each text once, in a table of its state. Lua 5.1 finds the place by some bytes of a
// long text only: thousands of JSON texts that differ in the others make scripts slow. Redis has
// fixed that in its copy of Lua. Here functions of this file take the place of Lua's own. A shared
// Lua hides these functions, so it keeps its own.
#pragma once

namespace cobnut {

// Does nothing. A program that calls it is linked with the functions of this file.
void use_own_string_table();

}  // namespace cobnut

// The libraries that scripts find besides Lua's own, and functions in the place of Lua's own that
// could end the process, or run for long without an end in sight.
#pragma once

#include <span>

#include "base/bytes.h"
#include "script/lua.h"

namespace cobnut {

// Sets fields of the table on top.
inline void set_functions(lua_State* lua, std::span<const luaL_Reg> functions) {
  for (const luaL_Reg& function : functions) {
    lua_pushcfunction(lua, function.func);
    lua_setfield(lua, -2, function.name);
  }
}

// The same with a common upvalue. It pops that, and the table is below it.
inline void set_closures(lua_State* lua, std::span<const luaL_Reg> functions) {
  for (const luaL_Reg& function : functions) {
    lua_pushvalue(lua, -1);
    lua_pushcclosure(lua, function.func, 1);
    lua_setfield(lua, -3, function.name);
  }
  lua_pop(lua, 1);
}

// The functions of each library, as a table on the stack.
int open_bit(lua_State* lua);
int open_json(lua_State* lua);
int open_msgpack(lua_State* lua);
int open_struct(lua_State* lua);

// Replace functions of the table on top, which holds those of Lua.
void replace_base_functions(lua_State* lua);
void replace_math_functions(lua_State* lua);
void replace_string_functions(lua_State* lua);
void replace_table_functions(lua_State* lua);

// Compiles a text: pushes the function, or else the error, and returns what lua_load() does.
int compile_text(lua_State* lua, Bytes text, const char* name);

}  // namespace cobnut

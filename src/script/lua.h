// Lua's C API, for this directory only: Lua 5.1, which Redis has.
#pragma once

#include <lua.hpp>

#include "base/bytes.h"

namespace cobnut {

// The string or number at this index. A number becomes a string in its place.
inline Bytes text_at(lua_State* lua, int index) {
  size_t size = 0;
  const char* const text = lua_tolstring(lua, index, &size);
  return {text, size};
}

// The same for an argument, which raises an error if it is neither.
inline Bytes checked_text_at(lua_State* lua, int index) {
  size_t size = 0;
  const char* const text = luaL_checklstring(lua, index, &size);
  return {text, size};
}

inline void push_text(lua_State* lua, Bytes text) {
  lua_pushlstring(lua, text.data(), text.size());
}

// Sets a field of the table on top.
inline void set_text(lua_State* lua, const char* name, Bytes text) {
  push_text(lua, text);
  lua_setfield(lua, -2, name);
}

}  // namespace cobnut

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

}  // namespace cobnut

// What a Lua table is apart from its values. Lua's API does not tell, so this reads the table
// itself, in the layout of Lua 5.1.5, as lua_strings.cc does for its structures.
#pragma once

#include <cstdint>
#include <cstring>

#include "script/lua.h"

namespace cobnut {

// The shape changes when a table gets a metatable, or a key that it has no room for. While the
// shape of a new array stays the same, only the values of its elements can have changed.
struct TableShape {
  const void* metatable;
  const void* hash_part;  // all tables without one share an empty one
  int array_size;

  bool operator==(const TableShape&) const = default;
};

// REQUIRES: there is a table at `index`.
inline TableShape shape_at(lua_State* lua, int index) {
  struct {
    void* next;
    uint8_t type, marked, flags, hash_size_log;
    void *metatable, *array, *hash_part, *last_free, *gray_next;
    int array_size;
  } table;
  static_assert(sizeof table == 64);
  memcpy(&table, lua_topointer(lua, index), sizeof table);
  return {table.metatable, table.hash_part, table.array_size};
}

}  // namespace cobnut

// Bytes that a library function puts together. They lie in Lua's own memory, so that an error,
// which jumps over destructors, leaves nothing behind, and so that they count for the script's
// limit.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>

#include "script/lua.h"

namespace cobnut {

class LuaBuffer {
 public:
  // Takes one place of the stack, on top now.
  explicit LuaBuffer(lua_State* lua)
      : lua_(lua),
        data_(static_cast<char*>(lua_newuserdata(lua, kFirst))),
        place_(lua_gettop(lua)) {}

  void add(const char* bytes, size_t size) {
    if (size > 0) memcpy(reserve(size), bytes, size);
    commit(size);
  }
  void add_byte(unsigned byte) {
    const auto c = static_cast<char>(byte);
    add(&c, 1);
  }
  // At least `size` writable bytes; commit() takes the first of them.
  char* reserve(size_t size) {
    if (size > capacity_ - size_) grow(size);
    return data_ + size_;
  }
  void commit(size_t size) { size_ += size; }
  void push() const { lua_pushlstring(lua_, data_, size_); }

 private:
  static constexpr size_t kFirst = 256;

  void grow(size_t least) {
    capacity_ = std::max(2 * capacity_, size_ + least);
    auto* larger = static_cast<char*>(lua_newuserdata(lua_, capacity_));
    memcpy(larger, data_, size_);
    data_ = larger;
    lua_replace(lua_, place_);
  }

  lua_State* lua_;
  char* data_;
  size_t size_ = 0;
  size_t capacity_ = kFirst;
  int place_;
};

}  // namespace cobnut

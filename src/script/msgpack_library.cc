// `cmsgpack`: MessagePack for scripts. Numbers without a fraction become integers, tables with the
// keys 1 to n become arrays. Nothing deeper than kDepthMax is packed; nil stands there.
#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>

#include "script/interrupt_check.h"
#include "script/libraries.h"
#include "script/lua_buffer.h"

namespace cobnut {
namespace {

constexpr int kTableDepthMax = 16;   // deepest nesting of tables when packing
constexpr int kReadDepthMax = 1000;  // deepest nesting when unpacking

// ---- packing

void add_big_endian(LuaBuffer& to, uint64_t value, int bytes) {
  for (int i = bytes - 1; i >= 0; i--) to.add_byte(value >> (8 * i) & 255);
}

// How a type writes its length: in the first byte, or after one of three others (0: not so).
struct LengthForms {
  unsigned fix, fix_max, with_8, with_16, with_32;
};
constexpr LengthForms kText{0xa0, 31, 0xd9, 0xda, 0xdb};
constexpr LengthForms kArray{0x90, 15, 0, 0xdc, 0xdd};
constexpr LengthForms kMap{0x80, 15, 0, 0xde, 0xdf};

void add_length(LuaBuffer& to, const LengthForms& forms, uint64_t length) {
  if (length <= forms.fix_max) return to.add_byte(forms.fix | static_cast<unsigned>(length));
  const int bytes = length <= UINT8_MAX && forms.with_8 != 0 ? 1 : length <= UINT16_MAX ? 2 : 4;
  to.add_byte(bytes == 1 ? forms.with_8 : bytes == 2 ? forms.with_16 : forms.with_32);
  add_big_endian(to, length, bytes);
}

void add_integer(LuaBuffer& to, int64_t value) {
  const auto bits = static_cast<uint64_t>(value);
  if (value >= -32 && value < 128) return to.add_byte(bits & 255);
  int size_log2 = 0;  // log2 of the number of bytes
  if (value >= 0) {
    while (size_log2 < 3 && bits >> (8 << size_log2) != 0) size_log2++;
  } else {
    while (size_log2 < 3 && value < -(int64_t{1} << ((8 << size_log2) - 1))) size_log2++;
  }
  to.add_byte((value >= 0 ? 0xcc : 0xd0) + static_cast<unsigned>(size_log2));
  add_big_endian(to, bits, 1 << size_log2);
}

void add_number(LuaBuffer& to, double value) {
  if (value >= -0x1p63 && value < 0x1p63 && std::floor(value) == value)
    return add_integer(to, static_cast<int64_t>(value));
  if (const auto shorter = static_cast<float>(value); static_cast<double>(shorter) == value) {
    to.add_byte(0xca);
    return add_big_endian(to, std::bit_cast<uint32_t>(shorter), 4);
  }
  to.add_byte(0xcb);
  add_big_endian(to, std::bit_cast<uint64_t>(value), 8);
}

// How many elements the table on top has, and whether their keys are 1 to n.
uint64_t count_elements(lua_State* lua, bool* is_array) {
  uint64_t count = 0;
  double largest = 0;
  *is_array = true;
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
    count++;
    const double key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
    *is_array &= key >= 1 && std::floor(key) == key;
    largest = std::max(largest, key);
  }
  *is_array &= largest == static_cast<double>(count);
  return count;
}

// Pops the value on top.
void add_value(lua_State* lua, LuaBuffer& to, InterruptCheck& interrupt, int depth) {
  interrupt.count_steps();
  switch (lua_type(lua, -1)) {
    case LUA_TSTRING: {
      const Bytes text = text_at(lua, -1);
      add_length(to, kText, text.size());
      to.add(text.data(), text.size());
      break;
    }
    case LUA_TBOOLEAN:
      to.add_byte(lua_toboolean(lua, -1) != 0 ? 0xc3 : 0xc2);
      break;
    case LUA_TNUMBER:
      add_number(to, lua_tonumber(lua, -1));
      break;
    case LUA_TTABLE: {
      if (depth == kTableDepthMax) {
        to.add_byte(0xc0);
        break;
      }
      luaL_checkstack(lua, 4, "in packing a table");
      bool is_array = false;
      const uint64_t count = count_elements(lua, &is_array);
      add_length(to, is_array ? kArray : kMap, count);
      for (uint64_t i = 1; is_array && i <= count; i++) {
        lua_rawgeti(lua, -1, static_cast<int>(i));
        add_value(lua, to, interrupt, depth + 1);
      }
      if (is_array) break;
      lua_pushnil(lua);
      while (lua_next(lua, -2) != 0) {
        lua_pushvalue(lua, -2);
        add_value(lua, to, interrupt, depth + 1);
        add_value(lua, to, interrupt, depth + 1);
      }
      break;
    }
    default:
      to.add_byte(0xc0);
  }
  lua_pop(lua, 1);
}

int msgpack_pack(lua_State* lua) {
  const int values = lua_gettop(lua);
  if (values == 0) return luaL_argerror(lua, 0, "MessagePack pack needs input.");
  LuaBuffer bytes(lua);
  InterruptCheck interrupt(lua);
  for (int i = 1; i <= values; i++) {
    lua_pushvalue(lua, i);
    add_value(lua, bytes, interrupt, 0);
  }
  bytes.push();
  return 1;
}

// ---- unpacking: the bytes are untrusted

class Unpacker {
 public:
  Unpacker(lua_State* lua, Bytes data, size_t at) : lua_(lua), data_(data), at_(at) {}

  size_t at() const { return at_; }
  bool done() const { return at_ >= data_.size(); }

  void push(int depth = 0) {
    if (depth > kReadDepthMax) luaL_error(lua_, "MessagePack data is nested too deeply.");
    luaL_checkstack(lua_, 4, "in unpacking");
    const auto kind = static_cast<unsigned>(number(1));
    if (kind < 0x80) return push_number(kind);
    if (kind < 0x90) return push_map(kind & 15, depth);
    if (kind < 0xa0) return push_array(kind & 15, depth);
    if (kind < 0xc0) return push_text(kind & 31);
    if (kind >= 0xe0) return push_number(static_cast<double>(kind) - 256);
    switch (kind) {
      case 0xc0:
        return lua_pushnil(lua_);
      case 0xc2:
      case 0xc3:
        return lua_pushboolean(lua_, kind == 0xc3);
      case 0xc4:
      case 0xc5:
      case 0xc6:
        return push_text(number(1 << (kind - 0xc4)));
      case 0xca:
        return push_number(std::bit_cast<float>(static_cast<uint32_t>(number(4))));
      case 0xcb:
        return push_number(std::bit_cast<double>(number(8)));
      case 0xcc:
      case 0xcd:
      case 0xce:
      case 0xcf:
        return push_number(static_cast<double>(number(1 << (kind - 0xcc))));
      case 0xd0:
      case 0xd1:
      case 0xd2:
      case 0xd3:
        return push_signed(1 << (kind - 0xd0));
      case 0xd9:
      case 0xda:
      case 0xdb:
        return push_text(number(1 << (kind - 0xd9)));
      case 0xdc:
      case 0xdd:
        return push_array(number(2 << (kind - 0xdc)), depth);
      case 0xde:
      case 0xdf:
        return push_map(number(2 << (kind - 0xde)), depth);
      default:
        luaL_error(lua_, "Bad data format in input.");
    }
  }

 private:
  void need(uint64_t bytes) {
    if (bytes > data_.size() - at_) luaL_error(lua_, "Missing bytes in input.");
  }
  uint64_t number(int bytes) {  // big endian
    need(static_cast<uint64_t>(bytes));
    uint64_t value = 0;
    for (int i = 0; i < bytes; i++) value = value << 8 | static_cast<unsigned char>(data_[at_++]);
    return value;
  }
  void push_number(double value) { lua_pushnumber(lua_, value); }
  void push_signed(int bytes) {
    const int unused = 64 - 8 * bytes;
    push_number(static_cast<double>(static_cast<int64_t>(number(bytes) << unused) >> unused));
  }
  void push_text(uint64_t size) {
    need(size);
    lua_pushlstring(lua_, data_.data() + at_, size);
    at_ += size;
  }
  void push_array(uint64_t size, int depth) {
    need(size);  // each element takes a byte or more
    lua_newtable(lua_);
    for (uint64_t i = 1; i <= size; i++) {
      push(depth + 1);
      lua_rawseti(lua_, -2, static_cast<int>(i));
    }
  }
  void push_map(uint64_t size, int depth) {
    need(2 * size);
    lua_newtable(lua_);
    for (uint64_t i = 0; i < size; i++) {
      push(depth + 1);
      push(depth + 1);
      const bool usable = !lua_isnil(lua_, -2) && lua_rawequal(lua_, -2, -2) != 0;  // nan is not
      usable ? lua_rawset(lua_, -3) : lua_pop(lua_, 2);
    }
  }

  lua_State* lua_;
  Bytes data_;
  size_t at_;
};

// At most `limit` values from `at` on; 0: all. Returns the place after them, -1 at the end, if
// there was a limit.
int unpack_from(lua_State* lua, int limit, double at) {
  const Bytes data = checked_text_at(lua, 1);
  if (std::isnan(at) || at < 0 || limit < 0)
    return luaL_error(lua, "Invalid request to unpack with offset of %f and limit of %d.", at,
                      limit);
  if (at > static_cast<double>(data.size()))
    return luaL_error(lua, "Start offset %f greater than input length %d.", at,
                      static_cast<int>(data.size()));
  Unpacker unpacker(lua, data, static_cast<size_t>(at));
  const bool all = limit == 0;
  if (!all) lua_pushnil(lua);  // the place
  const int place = lua_gettop(lua);
  int values = 0;
  for (; !unpacker.done() && (all || values < limit); values++) unpacker.push();
  if (all) return values;
  lua_pushnumber(lua, unpacker.done() ? -1 : static_cast<double>(unpacker.at()));
  lua_replace(lua, place);
  return values + 1;
}

int msgpack_unpack(lua_State* lua) { return unpack_from(lua, 0, 0); }
int unpack_one(lua_State* lua) { return unpack_from(lua, 1, luaL_optnumber(lua, 2, 0)); }
int unpack_limit(lua_State* lua) {
  return unpack_from(lua, luaL_checkint(lua, 2), luaL_optnumber(lua, 3, 0));
}

}  // namespace

int open_msgpack(lua_State* lua) {
  const luaL_Reg functions[] = {{"pack", msgpack_pack},
                                {"unpack", msgpack_unpack},
                                {"unpack_one", unpack_one},
                                {"unpack_limit", unpack_limit}};
  lua_createtable(lua, 0, 7);
  set_functions(lua, functions);
  set_text(lua, "_NAME", "cmsgpack");
  set_text(lua, "_VERSION", "lua-cmsgpack 0.4.0");  // whose answers these functions give
  set_text(lua, "_DESCRIPTION", "MessagePack C implementation for Lua");
  return 1;
}

}  // namespace cobnut

// `bit`: operations on numbers of 32 bits, as LuaBitOp has them, which Redis has.
#include <algorithm>
#include <bit>
#include <cstdint>
#include <functional>

#include "script/libraries.h"

namespace cobnut {
namespace {

// The lowest 32 bits of a number, which is rounded first.
uint32_t bits_at(lua_State* lua, int index) {
  constexpr double kShift = 6755399441055744.0;  // 2^52 + 2^51: the bits then stand at the end
  const double number = lua_tonumber(lua, index);
  const auto bits = static_cast<uint32_t>(std::bit_cast<uint64_t>(number + kShift));
  if (bits == 0) luaL_checknumber(lua, index);
  return bits;
}

int push_bits(lua_State* lua, uint32_t bits) {
  lua_pushnumber(lua, static_cast<int32_t>(bits));
  return 1;
}

template <typename Join>
int join_all(lua_State* lua) {
  uint32_t bits = bits_at(lua, 1);
  for (int i = lua_gettop(lua); i > 1; i--) bits = Join()(bits, bits_at(lua, i));
  return push_bits(lua, bits);
}

int tobit(lua_State* lua) { return push_bits(lua, bits_at(lua, 1)); }
int bnot(lua_State* lua) { return push_bits(lua, ~bits_at(lua, 1)); }
int band(lua_State* lua) { return join_all<std::bit_and<>>(lua); }
int bor(lua_State* lua) { return join_all<std::bit_or<>>(lua); }
int bxor(lua_State* lua) { return join_all<std::bit_xor<>>(lua); }

int places(lua_State* lua) { return static_cast<int>(bits_at(lua, 2) & 31); }
int lshift(lua_State* lua) { return push_bits(lua, bits_at(lua, 1) << places(lua)); }
int rshift(lua_State* lua) { return push_bits(lua, bits_at(lua, 1) >> places(lua)); }
int arshift(lua_State* lua) {
  return push_bits(lua,
                   static_cast<uint32_t>(static_cast<int32_t>(bits_at(lua, 1)) >> places(lua)));
}
int rol(lua_State* lua) { return push_bits(lua, std::rotl(bits_at(lua, 1), places(lua))); }
int ror(lua_State* lua) { return push_bits(lua, std::rotr(bits_at(lua, 1), places(lua))); }
int bswap(lua_State* lua) { return push_bits(lua, std::byteswap(bits_at(lua, 1))); }

// tohex(number, digits): capitals if `digits` is negative.
int tohex(lua_State* lua) {
  uint32_t bits = bits_at(lua, 1);
  const int64_t wanted = lua_isnone(lua, 2) ? 8 : static_cast<int32_t>(bits_at(lua, 2));
  const char* const digits = wanted < 0 ? "0123456789ABCDEF" : "0123456789abcdef";
  const auto size = static_cast<size_t>(std::min<int64_t>(wanted < 0 ? -wanted : wanted, 8));
  char text[8];
  for (size_t i = size; i > 0; i--, bits >>= 4) text[i - 1] = digits[bits & 15];
  lua_pushlstring(lua, text, size);
  return 1;
}

}  // namespace

int open_bit(lua_State* lua) {
  const luaL_Reg functions[] = {{"tobit", tobit},   {"bnot", bnot},       {"band", band},
                                {"bor", bor},       {"bxor", bxor},       {"lshift", lshift},
                                {"rshift", rshift}, {"arshift", arshift}, {"rol", rol},
                                {"ror", ror},       {"bswap", bswap},     {"tohex", tohex}};
  lua_newtable(lua);
  set_functions(lua, functions);
  return 1;
}

}  // namespace cobnut

// Functions of Lua's base library and of `math` that are not Lua's own.
#include <cmath>
#include <cstdint>
#include <new>
#include <utility>

#include "base/random.h"
#include "script/libraries.h"

namespace cobnut {
namespace {

// ---- load, loadstring: text only, since compiled code could do anything

// What lua_load() reads: one text, or the pieces that the function at stack place 1 returns.
class Source {
 public:
  Source() = default;
  explicit Source(Bytes text) : text_(text), calls_(false) {}

  static const char* read(lua_State* lua, void* source, size_t* size) {
    auto& self = *static_cast<Source*>(source);
    // Lua takes compiled code for such if it comes first. After a blank it is text with an error.
    const Bytes piece = self.next(lua);
    const bool compiled = !self.begun_ && piece.starts_with(LUA_SIGNATURE[0]);
    self.begun_ = true;
    if (compiled) self.text_ = piece;
    *size = compiled ? 1 : piece.size();
    return compiled ? " " : piece.data();
  }

 private:
  static constexpr int kPiecePlace = 3;  // keeps the piece alive

  Bytes next(lua_State* lua) {
    if (!text_.empty() || !calls_) return std::exchange(text_, {});
    luaL_checkstack(lua, 2, "too many nested functions");
    lua_pushvalue(lua, 1);
    lua_call(lua, 0, 1);
    if (lua_isnil(lua, -1)) return {};
    if (lua_isstring(lua, -1) == 0) luaL_error(lua, "reader function must return a string");
    lua_replace(lua, kPiecePlace);
    return text_at(lua, kPiecePlace);
  }

  Bytes text_;
  bool calls_ = true;
  bool begun_ = false;
};

int compile(lua_State* lua, Source source, const char* name) {
  lua_pushstring(lua, name);  // Lua 5.1 does not keep it alive while it compiles
  const int status = lua_load(lua, Source::read, &source, name);
  lua_remove(lua, -2);
  return status;
}

int compiled_or_error(lua_State* lua, int status) {
  if (status == 0) return 1;
  lua_pushnil(lua);
  lua_insert(lua, -2);
  return 2;
}

int load(lua_State* lua) {
  const char* const name = luaL_optstring(lua, 2, "=(load)");
  luaL_checktype(lua, 1, LUA_TFUNCTION);
  lua_settop(lua, 3);
  return compiled_or_error(lua, compile(lua, Source(), name));
}

int load_string(lua_State* lua) {
  const Bytes text = checked_text_at(lua, 1);
  const char* const name = luaL_optstring(lua, 2, text.data());
  return compiled_or_error(lua, compile_text(lua, text, name));
}

// ---- others

// An error is a table since Redis 7; scripts that are older expect its text.
int protected_call(lua_State* lua) {
  if (lua_gettop(lua) == 0) lua_pushnil(lua);
  lua_pushboolean(lua, 1);
  lua_insert(lua, 1);
  if (lua_pcall(lua, lua_gettop(lua) - 2, LUA_MULTRET, 0) == 0) return lua_gettop(lua);
  if (lua_istable(lua, -1)) {
    lua_getfield(lua, -1, "err");
    lua_isstring(lua, -1) != 0 ? lua_replace(lua, -2) : lua_pop(lua, 1);
  }
  lua_pushboolean(lua, 0);
  lua_replace(lua, 1);
  return 2;
}

// Lua's own counts the elements in an int that may overflow.
int unpack(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const int first = luaL_optint(lua, 2, 1);
  const int last = lua_isnoneornil(lua, 3) ? static_cast<int>(lua_objlen(lua, 1))
                                           : static_cast<int>(luaL_checkint(lua, 3));
  if (first > last) return 0;
  const int64_t count = int64_t{last} - first + 1;
  if (count > LUAI_MAXCSTACK || lua_checkstack(lua, static_cast<int>(count)) == 0)
    return luaL_error(lua, "too many results to unpack");
  for (int64_t i = first; i <= last; i++) lua_rawgeti(lua, 1, static_cast<int>(i));
  return static_cast<int>(count);
}

// ---- math.random: the same numbers after the same seed as on Redis

constexpr uint64_t kSeedLow = 0x330e;  // as srand48() has it

uint64_t& random_state(lua_State* lua) {
  return *static_cast<uint64_t*>(lua_touserdata(lua, lua_upvalueindex(1)));
}

double next_random(lua_State* lua) {  // from 0 to less than 1
  uint64_t& state = random_state(lua);
  state = (state * 0x5deece66d + 0xb) & 0xffff'ffff'ffff;
  const auto number = static_cast<int32_t>(state >> 17);
  return static_cast<double>(number % INT32_MAX) / INT32_MAX;
}

int math_random(lua_State* lua) {
  const double random = next_random(lua);
  const int arguments = lua_gettop(lua);
  if (arguments == 0) {
    lua_pushnumber(lua, random);
    return 1;
  }
  if (arguments > 2) return luaL_error(lua, "wrong number of arguments");
  const double low = arguments == 2 ? luaL_checkint(lua, 1) : 1;
  const double high = luaL_checkint(lua, arguments);
  luaL_argcheck(lua, low <= high, arguments, "interval is empty");
  lua_pushnumber(lua, std::floor(random * (high - low + 1)) + low);
  return 1;
}

int math_randomseed(lua_State* lua) {
  const auto seed = static_cast<uint32_t>(luaL_checkint(lua, 1));
  random_state(lua) = uint64_t{seed} << 16 | kSeedLow;
  return 0;
}

}  // namespace

int compile_text(lua_State* lua, Bytes text, const char* name) {
  return compile(lua, Source(text), name);
}

void replace_base_functions(lua_State* lua) {
  const luaL_Reg functions[] = {
      {"load", load}, {"loadstring", load_string}, {"pcall", protected_call}, {"unpack", unpack}};
  set_functions(lua, functions);
}

void replace_math_functions(lua_State* lua) {
  new (lua_newuserdata(lua, sizeof(uint64_t))) uint64_t(fast_random() & 0xffff'ffff'ffff);
  const luaL_Reg functions[] = {{"random", math_random}, {"randomseed", math_randomseed}};
  set_closures(lua, functions);
}

}  // namespace cobnut

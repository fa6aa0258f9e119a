// `cjson` for scripts. It answers as lua-cjson 2.1.0, which Redis has. That library counts bytes in
// `int`, and takes memory that does not count for the script's limit.
#include "script/json_library.h"

#include <climits>
#include <cstdio>
#include <new>

#include "script/libraries.h"

namespace cobnut {
namespace {

// Each function takes its new settings, or nil, and returns what holds from then on.
JsonSettings& settings_for(lua_State* lua, int arguments) {
  luaL_argcheck(lua, lua_gettop(lua) <= arguments, arguments + 1, "found too many arguments");
  lua_settop(lua, arguments);
  return json_settings(lua);
}

int configure_number(lua_State* lua, int index, int* setting, int least, int most) {
  if (!lua_isnil(lua, index)) {
    const auto value = static_cast<int>(luaL_checkinteger(lua, index));
    char expected[64];
    snprintf(expected, sizeof expected, "expected integer between %d and %d", least, most);
    luaL_argcheck(lua, least <= value && value <= most, 1, expected);
    *setting = value;
  }
  lua_pushinteger(lua, *setting);
  return 1;
}

constexpr const char* kSwitch[] = {"off", "on", nullptr};
constexpr const char* kInvalidNumbers[] = {"off", "on", "null", nullptr};

int set_choice(lua_State* lua, int index, int* setting, const char* const* names = kSwitch) {
  if (lua_isboolean(lua, index)) {
    *setting = lua_toboolean(lua, index);
  } else if (!lua_isnil(lua, index)) {
    *setting = luaL_checkoption(lua, index, nullptr, names);
  }
  *setting <= 1 ? lua_pushboolean(lua, *setting) : lua_pushstring(lua, names[*setting]);
  return 1;
}

int encode_sparse_array(lua_State* lua) {
  JsonSettings& settings = settings_for(lua, 3);
  set_choice(lua, 1, &settings.sparse_becomes_object);
  configure_number(lua, 2, &settings.sparse_ratio, 0, INT_MAX);
  configure_number(lua, 3, &settings.sparse_safe, 0, INT_MAX);
  return 3;
}
int encode_max_depth(lua_State* lua) {
  return configure_number(lua, 1, &settings_for(lua, 1).encode_depth_max, 1, INT_MAX);
}
int decode_max_depth(lua_State* lua) {
  return configure_number(lua, 1, &settings_for(lua, 1).decode_depth_max, 1, INT_MAX);
}
int encode_number_precision(lua_State* lua) {
  return configure_number(lua, 1, &settings_for(lua, 1).precision, 1, 14);
}
// Changes nothing but the answer: buffers are garbage of Lua here, which is cheap.
int encode_keep_buffer(lua_State* lua) {
  return set_choice(lua, 1, &settings_for(lua, 1).keeps_buffer);
}
int encode_invalid_numbers(lua_State* lua) {
  return set_choice(lua, 1, &settings_for(lua, 1).encode_invalid_numbers, kInvalidNumbers);
}
int decode_invalid_numbers(lua_State* lua) {
  return set_choice(lua, 1, &settings_for(lua, 1).decode_invalid_numbers);
}

}  // namespace

int open_json(lua_State* lua) {
  const luaL_Reg functions[] = {{"encode", json_encode},
                                {"decode", json_decode},
                                {"encode_sparse_array", encode_sparse_array},
                                {"encode_max_depth", encode_max_depth},
                                {"decode_max_depth", decode_max_depth},
                                {"encode_number_precision", encode_number_precision},
                                {"encode_keep_buffer", encode_keep_buffer},
                                {"encode_invalid_numbers", encode_invalid_numbers},
                                {"decode_invalid_numbers", decode_invalid_numbers},
                                {"new", open_json}};
  lua_newtable(lua);
  const int library = lua_gettop(lua);
  new (lua_newuserdata(lua, sizeof(JsonSettings))) JsonSettings();
  for (const luaL_Reg& function : functions) {
    lua_pushvalue(lua, library + 1);
    lua_pushcclosure(lua, function.func, 1);
    lua_setfield(lua, library, function.name);
  }
  lua_pop(lua, 1);
  lua_pushlightuserdata(lua, nullptr);
  lua_setfield(lua, library, "null");
  lua_pushliteral(lua, "cjson");
  lua_setfield(lua, library, "_NAME");
  lua_pushliteral(lua, "2.1.0");
  lua_setfield(lua, library, "_VERSION");
  return 1;
}

}  // namespace cobnut

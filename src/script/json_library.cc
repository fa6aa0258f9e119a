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
template <int JsonSettings::*kSetting, int kMost>
int number_setting(lua_State* lua) {
  return configure_number(lua, 1, &(settings_for(lua, 1).*kSetting), 1, kMost);
}
template <int JsonSettings::*kSetting, const char* const* kChoices = kSwitch>
int choice_setting(lua_State* lua) {
  return set_choice(lua, 1, &(settings_for(lua, 1).*kSetting), kChoices);
}

}  // namespace

int open_json(lua_State* lua) {
  const luaL_Reg functions[] = {
      {"encode", json_encode},
      {"decode", json_decode},
      {"encode_sparse_array", encode_sparse_array},
      {"encode_max_depth", number_setting<&JsonSettings::encode_depth_max, INT_MAX>},
      {"decode_max_depth", number_setting<&JsonSettings::decode_depth_max, INT_MAX>},
      {"encode_number_precision", number_setting<&JsonSettings::precision, 14>},
      // It changes nothing but the answer: buffers are garbage of Lua here, which is cheap.
      {"encode_keep_buffer", choice_setting<&JsonSettings::keeps_buffer>},
      {"encode_invalid_numbers",
       choice_setting<&JsonSettings::encode_invalid_numbers, kInvalidNumbers>},
      {"decode_invalid_numbers", choice_setting<&JsonSettings::decode_invalid_numbers>},
      {"new", open_json}};
  lua_newtable(lua);
  new (lua_newuserdata(lua, sizeof(JsonSettings))) JsonSettings();
  set_closures(lua, functions);
  lua_pushlightuserdata(lua, nullptr);
  lua_setfield(lua, -2, "null");
  set_text(lua, "_NAME", "cjson");
  set_text(lua, "_VERSION", "2.1.0");
  return 1;
}

}  // namespace cobnut

// What the two halves of `cjson` share: its settings, which each cjson.new() has for itself.
//
// Scripts rely on what lua-cjson does, so this is not the parser of JSON documents. lua-cjson takes
// strings that are no UTF-8, numbers such as 0x10 and nan, and names the character of a mistake.
// simdjson does none of that. lua-cjson itself is not linked, since SCRIPT KILL cannot stop it and
// its buffers escape the memory limit of scripts. json_fuzz.cc compares the two.
#pragma once

#include "script/lua.h"

namespace cobnut {

// Pairs of a byte, and the letter that stands for it after a backslash.
constexpr unsigned char kJsonEscapes[][2] = {{'"', '"'},  {'\\', '\\'}, {'/', '/'},  {'\b', 'b'},
                                             {'\t', 't'}, {'\n', 'n'},  {'\f', 'f'}, {'\r', 'r'}};

struct JsonSettings {
  enum InvalidNumbers { kRefused, kAllowed, kNull };

  // Arrays whose largest index is beyond `sparse_safe`, and beyond `sparse_ratio` times the number
  // of their elements, are an error, or become objects.
  int sparse_becomes_object = 0;
  int sparse_ratio = 2;
  int sparse_safe = 10;
  int encode_depth_max = 1000;
  int encode_invalid_numbers = kRefused;
  int precision = 14;  // digits of a number
  int keeps_buffer = 1;
  int decode_depth_max = 1000;
  int decode_invalid_numbers = kAllowed;
};

// cjson.encode(value) and cjson.decode(text). Their upvalue is a JsonSettings.
int json_encode(lua_State* lua);
int json_decode(lua_State* lua);

inline JsonSettings& json_settings(lua_State* lua) {
  return *static_cast<JsonSettings*>(lua_touserdata(lua, lua_upvalueindex(1)));
}

}  // namespace cobnut

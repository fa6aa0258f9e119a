// `cjson` with any text: it answers as lua-cjson, from which Redis has its own. Errors are the
// same, too, and what was decoded is encoded to the same text.
#include <cstdio>
#include <cstdlib>
#include <string>

#include "base/assert.h"
#include "base/bytes.h"
#include "script/libraries.h"

extern "C" int luaopen_cjson(lua_State* lua);  // defined in Debian's lua-cjson

using namespace cobnut;

namespace {

constexpr const char* kCheck = R"lua(
local function both(name, a, b)
  local one, other = {pcall(ours[name], a)}, {pcall(theirs[name], b)}
  local is_text = not one[1] or name == 'encode'
  if one[1] ~= other[1] or (is_text and one[2] ~= other[2]) then
    error(name .. ': ' .. tostring(one[2]) .. ' / ' .. tostring(other[2]))
  end
  return one[1], one[2], other[2]
end

function check(text)
  both('encode', text, text)
  local decoded, one, other = both('decode', text, text)
  if decoded then both('encode', one, other) end
end
)lua";

// Most texts are no JSON: so each byte adds a value to an array or object, and some add anything.
std::string json_of(Bytes bytes) {
  constexpr Bytes kValues[] = {"true",   "null", "false", "1",
                               "-0.5e3", "12",   "nan",   "\"\\n\"",
                               "0x1f",   "-inf", "0.1",   "\"\\u00e9\\ud83d\\ude00\"",
                               "1e400",  "-0",   "\"x\"", "123456789012345678"};
  constexpr Bytes kParts[] = {"[",  "]",     "{", "}", ",", ":", "\"",
                              "\\", "\\u12", " ", "+", "-", "x", "1"};
  std::string json = "[", open = "]";
  for (const char c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte % 16 == 15) {
      json += kParts[byte / 16 % std::size(kParts)];
    } else if (byte % 16 == 14 && open.size() > 1) {
      json += open.back();
      open.pop_back();
    } else {
      if (json.back() != '[' && json.back() != '{') json += ',';
      if (open.back() == '}') json += "\"" + std::to_string(byte) + "\":";
      if (byte % 16 >= 12) {
        json += byte % 2 == 0 ? '[' : '{';
        open += byte % 2 == 0 ? ']' : '}';
      } else {
        json += kValues[byte / 16];
      }
    }
  }
  for (; !open.empty(); open.pop_back()) json += open.back();
  return json;
}

lua_State* open() {
  lua_State* const lua = luaL_newstate();
  ASSERT(lua != nullptr);
  luaL_openlibs(lua);
  open_json(lua);
  lua_setglobal(lua, "ours");
  lua_pushcfunction(lua, luaopen_cjson);
  lua_call(lua, 0, 1);
  lua_setglobal(lua, "theirs");
  ASSERT(luaL_dostring(lua, kCheck) == 0);
  return lua;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static lua_State* const lua = open();
  if (size == 0) return 0;
  const Bytes bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  const std::string text = data[0] % 4 == 0 ? std::string(bytes) : json_of(bytes);
  lua_getglobal(lua, "check");
  lua_pushlstring(lua, text.data(), text.size());
  if (lua_pcall(lua, 1, 0, 0) != 0) {
    fprintf(stderr, "%s\nof %s\n", lua_tostring(lua, -1), text.c_str());
    abort();
  }
  return 0;
}

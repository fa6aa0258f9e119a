// cjson.encode
#include <array>
#include <cmath>
#include <cstdio>

#include "base/numbers.h"
#include "script/interrupt_check.h"
#include "script/json_library.h"
#include "script/lua_buffer.h"

namespace cobnut {
namespace {

// The letter after the backslash; 'u': the number of the byte follows; 0: the byte stays.
constexpr auto kEscapeLetters = [] {
  std::array<char, 256> letters{};
  for (size_t i = 0; i < ' '; i++) letters[i] = 'u';
  letters[127] = 'u';
  for (const auto& [byte, letter] : kJsonEscapes) letters[byte] = static_cast<char>(letter);
  return letters;
}();

class Encoder {
 public:
  Encoder(lua_State* lua, const JsonSettings& settings)
      : lua_(lua), settings_(settings), text_(lua), interrupt_(lua) {}

  void push() const { text_.push(); }

  void add_value() {  // that on top, which stays there
    interrupt_.count_steps();
    switch (lua_type(lua_, -1)) {
      case LUA_TSTRING:
        return add_text(-1);
      case LUA_TNUMBER:
        return add_number(-1);
      case LUA_TBOOLEAN:
        return lua_toboolean(lua_, -1) != 0 ? text_.add("true", 4) : text_.add("false", 5);
      case LUA_TTABLE:
        return add_table();
      case LUA_TNIL:
        return text_.add("null", 4);
      case LUA_TLIGHTUSERDATA:
        if (lua_touserdata(lua_, -1) == nullptr) return text_.add("null", 4);
        break;
      default:
        break;
    }
    refuse(-1, "type not supported");
  }

 private:
  void refuse(int index, const char* reason) {
    luaL_error(lua_, "Cannot serialise %s: %s", luaL_typename(lua_, index), reason);
  }

  void add_text(int index) {
    size_t size = 0;
    const char* at = lua_tolstring(lua_, index, &size);
    const char* const end = at + size;
    interrupt_.count_steps(size / 16);
    text_.add_byte('"');
    for (const char* plain = at;; plain = at) {
      while (at < end && kEscapeLetters[static_cast<unsigned char>(*at)] == 0) at++;
      text_.add(plain, static_cast<size_t>(at - plain));
      if (at == end) break;
      const auto byte = static_cast<unsigned char>(*at++);
      char escape[8];
      const int written =
          kEscapeLetters[byte] == 'u'
              ? snprintf(escape, sizeof escape, "\\u%04x", static_cast<unsigned>(byte))
              : snprintf(escape, sizeof escape, "\\%c", kEscapeLetters[byte]);
      text_.add(escape, static_cast<size_t>(written));
    }
    text_.add_byte('"');
  }

  void add_number(int index) {
    const double number = lua_tonumber(lua_, index);
    if (!std::isfinite(number)) {
      if (settings_.encode_invalid_numbers == JsonSettings::kRefused)
        refuse(index, "must not be NaN or Inf");
      if (settings_.encode_invalid_numbers == JsonSettings::kNull) return text_.add("null", 4);
      if (std::isnan(number)) return text_.add("nan", 3);
    }
    char* const to = text_.reserve(kNumberMax);
    // Whole numbers that have all of their digits by any precision of 9 or more.
    if (settings_.precision >= 9 && std::fabs(number) < 1e9 &&
        number == static_cast<double>(static_cast<int64_t>(number)) &&
        !(number == 0 && std::signbit(number)))
      return text_.commit(format_int(static_cast<int64_t>(number), to));
    text_.commit(
        static_cast<size_t>(snprintf(to, kNumberMax, "%.*g", settings_.precision, number)));
  }

  void add_table() {
    depth_++;
    if (depth_ > settings_.encode_depth_max || lua_checkstack(lua_, 4) == 0)
      luaL_error(lua_, "Cannot serialise, excessive nesting (%d)", depth_);
    const int elements = count_elements();
    elements > 0 ? add_array(elements) : add_object();
    depth_--;
  }

  // The largest index; -1: it is no array.
  int count_elements() {
    int largest = 0, elements = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) {
      const double key = lua_type(lua_, -2) == LUA_TNUMBER ? lua_tonumber(lua_, -2) : 0;
      if (!(key >= 1) || std::floor(key) != key) {
        lua_pop(lua_, 2);
        return -1;
      }
      if (key > largest) largest = key < INT32_MAX ? static_cast<int>(key) : INT32_MAX;
      elements++;
    }
    interrupt_.count_steps(static_cast<size_t>(elements));
    const bool sparse = settings_.sparse_ratio > 0 && largest > settings_.sparse_safe &&
                        largest > int64_t{elements} * settings_.sparse_ratio;
    if (!sparse) return largest;
    if (settings_.sparse_becomes_object == 0) refuse(-1, "excessively sparse array");
    return -1;
  }

  void add_array(int elements) {
    text_.add_byte('[');
    for (int i = 1; i <= elements; i++) {
      if (i > 1) text_.add_byte(',');
      lua_rawgeti(lua_, -1, i);
      add_value();
      lua_pop(lua_, 1);
    }
    text_.add_byte(']');
  }

  void add_object() {
    text_.add_byte('{');
    bool first = true;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) {
      if (!first) text_.add_byte(',');
      first = false;
      const int type = lua_type(lua_, -2);
      if (type == LUA_TNUMBER) {
        text_.add_byte('"');
        add_number(-2);
        text_.add("\":", 2);
      } else if (type == LUA_TSTRING) {
        add_text(-2);
        text_.add_byte(':');
      } else {
        refuse(-2, "table key must be a number or string");
      }
      add_value();
    }
    text_.add_byte('}');
  }

  static constexpr size_t kNumberMax = 32;  // "-1.2345678901234e+308"

  lua_State* lua_;
  const JsonSettings& settings_;
  LuaBuffer text_;
  InterruptCheck interrupt_;
  int depth_ = 0;
};

}  // namespace

int json_encode(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  Encoder encoder(lua, json_settings(lua));
  lua_pushvalue(lua, 1);
  encoder.add_value();
  encoder.push();
  return 1;
}

}  // namespace cobnut

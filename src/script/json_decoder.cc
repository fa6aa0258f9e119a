// cjson.decode: the text is untrusted. Its last byte has a zero byte after it, as all texts of Lua.
#include <strings.h>

#include <array>
#include <charconv>
#include <cstdlib>
#include <cstring>

#include "base/bytes.h"
#include "base/utf8.h"
#include "script/interrupt_check.h"
#include "script/json_library.h"

namespace cobnut {
namespace {

// Their names stand in errors.
enum class Token : uint8_t {
  kObjectBegin,
  kObjectEnd,
  kArrayBegin,
  kArrayEnd,
  kText,
  kNumber,
  kBoolean,
  kNull,
  kColon,
  kComma,
  kEnd,
  kError
};
constexpr const char* kNames[] = {"T_OBJ_BEGIN", "T_OBJ_END", "T_ARR_BEGIN", "T_ARR_END",
                                  "T_STRING",    "T_NUMBER",  "T_BOOLEAN",   "T_NULL",
                                  "T_COLON",     "T_COMMA",   "T_END"};

// Four digits; -1: they are none.
int hex_number(const char* digits) {
  uint16_t number = 0;
  const char* const end = std::from_chars(digits, digits + strnlen(digits, 4), number, 16).ptr;
  return end - digits == 4 ? number : -1;
}

// The byte that a letter after a backslash stands for; 0: none.
constexpr auto kUnescaped = [] {
  std::array<char, 256> bytes{};
  for (const auto& [byte, letter] : kJsonEscapes) bytes[letter] = static_cast<char>(byte);
  return bytes;
}();

class Decoder {
 public:
  // Takes one place of the stack.
  Decoder(lua_State* lua, const JsonSettings& settings, Bytes text)
      : lua_(lua), settings_(settings), text_(text), at_(text.data()), interrupt_(lua) {
    lua_pushnil(lua);
    scratch_place_ = lua_gettop(lua);
  }

  void push_all() {
    next();
    push_value();
    next();
    if (token_ != Token::kEnd) refuse("the end");
  }

 private:
  void refuse(const char* expected) {
    luaL_error(lua_, "Expected %s but found %s at character %d", expected,
               token_ == Token::kError ? error_ : kNames[static_cast<int>(token_)],
               static_cast<int>(place_ + 1));
  }
  void fail(const char* error) {
    token_ = Token::kError;
    place_ = at_ - text_.data();
    error_ = error;
  }
  void take(Token token, size_t bytes) {
    token_ = token;
    at_ += bytes;
  }

  // Reads the next token into the members below.
  void next() {
    interrupt_.count_steps();
    while (*at_ == ' ' || *at_ == '\t' || *at_ == '\n' || *at_ == '\r') at_++;
    place_ = at_ - text_.data();
    switch (*at_) {
      case '{':
        return take(Token::kObjectBegin, 1);
      case '}':
        return take(Token::kObjectEnd, 1);
      case '[':
        return take(Token::kArrayBegin, 1);
      case ']':
        return take(Token::kArrayEnd, 1);
      case ',':
        return take(Token::kComma, 1);
      case ':':
        return take(Token::kColon, 1);
      case '\0':
        return take(Token::kEnd, 0);
      case '"':
        return read_text();
      default:
        read_word();
    }
  }

  void read_word() {
    const bool any_number = settings_.decode_invalid_numbers != 0;
    if (*at_ == '-' || (*at_ >= '0' && *at_ <= '9'))
      return !any_number && is_invalid_number() ? fail("invalid number") : read_number();
    if (strncmp(at_, "true", 4) == 0) {
      boolean_ = true;
      return take(Token::kBoolean, 4);
    }
    if (strncmp(at_, "false", 5) == 0) {
      boolean_ = false;
      return take(Token::kBoolean, 5);
    }
    if (strncmp(at_, "null", 4) == 0) return take(Token::kNull, 4);
    if (any_number && strchr("iInN+", *at_) != nullptr && is_invalid_number()) return read_number();
    fail("invalid token");
  }

  // What strtod() takes and JSON has not: +1, 0x1, 01, inf, nan.
  bool is_invalid_number() const {
    const char* at = at_;
    if (*at == '+') return true;
    if (*at == '-') at++;
    if (*at == '0') return (at[1] | 0x20) == 'x' || (at[1] >= '0' && at[1] <= '9');
    if (*at <= '9') return false;
    return strncasecmp(at, "inf", 3) == 0 || strncasecmp(at, "nan", 3) == 0;
  }

  void read_number() {
    constexpr int kDigitsMax = 15;  // a double holds every integer of this many digits exactly
    const char* end = at_;
    int64_t whole = 0;
    while (*end >= '0' && *end <= '9' && end - at_ < kDigitsMax) whole = whole * 10 + *end++ - '0';
    // Texts without a point, an exponent or an x need not ask strtod(), which is slow.
    if (end > at_ && strchr(",]} \t\r\n", *end) != nullptr) {
      number_ = static_cast<double>(whole);
    } else {
      char* behind = nullptr;
      number_ = strtod(at_, &behind);
      end = behind;
    }
    if (end == at_) return fail("invalid number");
    take(Token::kNumber, static_cast<size_t>(end - at_));
  }

  void read_text() {
    const char* const begin = ++at_;
    while (*at_ != '"' && *at_ != '\\' && *at_ != '\0') at_++;
    interrupt_.count_steps(static_cast<size_t>(at_ - begin) / 16);
    if (*at_ == '\\') return read_escaped_text(begin);
    if (*at_ == '\0') return fail("unexpected end of string");
    string_ = {begin, static_cast<size_t>(at_ - begin)};
    take(Token::kText, 1);
  }

  void read_escaped_text(const char* begin) {
    // One piece for all texts: none becomes longer by being read.
    if (scratch_ == nullptr) {
      scratch_ = static_cast<char*>(lua_newuserdata(lua_, text_.size()));
      lua_replace(lua_, scratch_place_);
    }
    const auto plain = static_cast<size_t>(at_ - begin);
    memcpy(scratch_, begin, plain);
    char* to = scratch_ + plain;
    while (*at_ != '"') {
      if (*at_ == '\0') return fail("unexpected end of string");
      if (*at_ != '\\') {
        *to++ = *at_++;
        continue;
      }
      if (at_[1] == 'u') {
        const int point = read_point();
        if (point < 0) return fail("invalid unicode escape code");
        to = put_utf8(to, point);
        continue;
      }
      *to = kUnescaped[static_cast<uint8_t>(at_[1])];
      if (*to++ == '\0') return fail("invalid escape code");
      at_ += 2;
    }
    string_ = {scratch_, static_cast<size_t>(to - scratch_)};
    interrupt_.count_steps(string_.size());
    take(Token::kText, 1);
  }

  // \uXXXX, or two of them for a code point beyond 16 bits; -1: neither.
  int read_point() {
    const int first = hex_number(at_ + 2);
    if (first < 0) return -1;
    if ((first & 0xf800) != 0xd800) {
      at_ += 6;
      return first;
    }
    if ((first & 0x400) != 0 || at_[6] != '\\' || at_[7] != 'u') return -1;
    const int second = hex_number(at_ + 8);
    if (second < 0 || (second & 0xfc00) != 0xdc00) return -1;
    at_ += 12;
    return ((first & 0x3ff) << 10 | (second & 0x3ff)) + 0x10000;
  }

  // Pushes the value of the token that was read last.
  void push_value() {
    switch (token_) {
      case Token::kText:
        return lua_pushlstring(lua_, string_.data(), string_.size());
      case Token::kNumber:
        return lua_pushnumber(lua_, number_);
      case Token::kBoolean:
        return lua_pushboolean(lua_, boolean_);
      case Token::kNull:
        return lua_pushlightuserdata(lua_, nullptr);
      case Token::kObjectBegin:
        return push_object();
      case Token::kArrayBegin:
        return push_array();
      default:
        refuse("value");
    }
  }

  void descend() {
    depth_++;
    if (depth_ > settings_.decode_depth_max || lua_checkstack(lua_, 4) == 0)
      luaL_error(lua_, "Found too many nested data structures (%d) at character %d", depth_,
                 static_cast<int>(at_ - text_.data()));
    lua_newtable(lua_);
    next();
  }

  void push_object() {
    descend();
    for (bool first = true; !(first && token_ == Token::kObjectEnd); first = false) {
      if (token_ != Token::kText) refuse("object key string");
      lua_pushlstring(lua_, string_.data(), string_.size());
      next();
      if (token_ != Token::kColon) refuse("colon");
      next();
      push_value();
      lua_rawset(lua_, -3);
      next();
      if (token_ == Token::kObjectEnd) break;
      if (token_ != Token::kComma) refuse("comma or object end");
      next();
    }
    depth_--;
  }

  void push_array() {
    descend();
    for (int i = 1; !(i == 1 && token_ == Token::kArrayEnd); i++) {
      push_value();
      lua_rawseti(lua_, -2, i);
      next();
      if (token_ == Token::kArrayEnd) break;
      if (token_ != Token::kComma) refuse("comma or array end");
      next();
    }
    depth_--;
  }

  lua_State* lua_;
  const JsonSettings& settings_;
  Bytes text_;
  const char* at_;
  InterruptCheck interrupt_;
  char* scratch_ = nullptr;
  int scratch_place_ = 0;
  int depth_ = 0;

  // the token
  Token token_ = Token::kEnd;
  ptrdiff_t place_ = 0;  // where it begins
  const char* error_ = nullptr;
  Bytes string_;
  double number_ = 0;
  bool boolean_ = false;
};

}  // namespace

int json_decode(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  const Bytes text = checked_text_at(lua, 1);
  if (text.size() >= 2 && (text[0] == '\0' || text[1] == '\0'))
    return luaL_error(lua, "JSON parser does not support UTF-16 or UTF-32");
  Decoder(lua, json_settings(lua), text).push_all();
  return 1;
}

}  // namespace cobnut

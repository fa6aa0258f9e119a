// Functions of `string` that can take long. They answer as those of Lua 5.1, but their patterns
// can be interrupted, and have a limit for how deep they nest instead of overflowing the stack.
#include <algorithm>
#include <cctype>
#include <cstring>

#include "script/interrupt_check.h"
#include "script/libraries.h"

namespace cobnut {
namespace {

// Each level takes about 200 bytes of the stack, which has 8 MB (base/fiber.h).
constexpr int kMatchDepthMax = 5000;
constexpr ptrdiff_t kOpen = -1;      // a capture whose end is not known yet
constexpr ptrdiff_t kPosition = -2;  // () captures a place, no text

int byte_at(const char* at) { return static_cast<unsigned char>(*at); }

// Whether the byte is of the class that a letter after % names; other signs name themselves.
bool in_class(int byte, int name) {
  constexpr int kLowerCaseBit = 'a' - 'A';
  const bool wanted = (name & kLowerCaseBit) != 0;  // a capital names the complement
  switch (name | kLowerCaseBit) {
    case 'a':
      return (isalpha(byte) != 0) == wanted;
    case 'c':
      return (iscntrl(byte) != 0) == wanted;
    case 'd':
      return (isdigit(byte) != 0) == wanted;
    case 'l':
      return (islower(byte) != 0) == wanted;
    case 'p':
      return (ispunct(byte) != 0) == wanted;
    case 's':
      return (isspace(byte) != 0) == wanted;
    case 'u':
      return (isupper(byte) != 0) == wanted;
    case 'w':
      return (isalnum(byte) != 0) == wanted;
    case 'x':
      return (isxdigit(byte) != 0) == wanted;
    case 'z':
      return (byte == 0) == wanted;
    default:
      return name == byte;
  }
}

// [set], whose ] stands at `last`.
bool in_set(int byte, const char* set, const char* last) {
  const bool wanted = set[1] != '^';
  if (!wanted) set++;
  while (++set < last) {
    if (*set == '%') {
      if (in_class(byte, byte_at(++set))) return wanted;
    } else if (set[1] == '-' && set + 2 < last) {
      if (byte_at(set) <= byte && byte <= byte_at(set + 2)) return wanted;
      set += 2;
    } else if (byte_at(set) == byte) {
      return wanted;
    }
  }
  return !wanted;
}

// A text, and the captures of the last match in it. Patterns end with a zero byte.
class Matcher {
 public:
  Matcher(lua_State* lua, const char* text, size_t size)
      : lua_(lua), interrupt_(lua), text_(text), end_(text + size) {}

  // Where the match ends that begins at `at`; nullptr: there is none.
  const char* match(const char* at, const char* pattern) {
    count_ = 0;
    return follow(at, pattern);
  }

  // Pushes capture i of the match from `begin` to `end`. Without captures the first is all of it.
  void push_capture(int i, const char* begin, const char* end) {
    if (i >= count_) {
      if (i != 0) luaL_error(lua_, "invalid capture index");
      return lua_pushlstring(lua_, begin, static_cast<size_t>(end - begin));
    }
    const Capture& capture = captures_[i];
    if (capture.size == kOpen) luaL_error(lua_, "unfinished capture");
    if (capture.size == kPosition) return lua_pushinteger(lua_, capture.begin - text_ + 1);
    lua_pushlstring(lua_, capture.begin, static_cast<size_t>(capture.size));
  }
  // `begin` is nullptr: captures only.
  int push_captures(const char* begin, const char* end) {
    const int count = count_ == 0 && begin != nullptr ? 1 : count_;
    luaL_checkstack(lua_, count, "too many captures");
    for (int i = 0; i < count; i++) push_capture(i, begin, end);
    return count;
  }

 private:
  struct Capture {
    const char* begin;
    ptrdiff_t size;
  };

  const char* follow(const char* at, const char* pattern) {
    if (++depth_ > kMatchDepthMax) luaL_error(lua_, "pattern too complex");
    const char* const end = follow_items(at, pattern);
    depth_--;
    return end;
  }

  const char* follow_items(const char* at, const char* pattern) {
    for (;;) {
      interrupt_.count_steps();
      switch (*pattern) {
        case '\0':
          return at;
        case '(':
          return pattern[1] == ')' ? open_capture(at, pattern + 2, kPosition)
                                   : open_capture(at, pattern + 1, kOpen);
        case ')':
          return close_capture(at, pattern + 1);
        case '$':
          if (pattern[1] == '\0') return at == end_ ? at : nullptr;
          break;
        case '%':
          if (is_special(pattern[1])) {
            if (!follow_special(&at, &pattern)) return nullptr;
            continue;
          }
          break;
        default:
          break;
      }
      const char* const next = item_end(pattern);
      const bool fits = at < end_ && fits_item(at, pattern, next);
      switch (*next) {
        case '?':
          if (fits) {
            if (const char* const end = follow(at + 1, next + 1); end != nullptr) return end;
          }
          pattern = next + 1;
          continue;
        case '*':
          return expand_most(at, pattern, next);
        case '+':
          return fits ? expand_most(at + 1, pattern, next) : nullptr;
        case '-':
          return expand_least(at, pattern, next);
        default:
          if (!fits) return nullptr;
          at++;
          pattern = next;
      }
    }
  }

  // %b, %f and %1 to %9 take any number of bytes.
  static bool is_special(char name) { return name == 'b' || name == 'f' || isdigit(name) != 0; }
  bool follow_special(const char** at, const char** pattern) {
    const char* const item = *pattern;
    if (item[1] == 'f') {
      if (item[2] != '[') luaL_error(lua_, "missing '[' after '%%f' in pattern");
      const char* const next = item_end(item + 2);
      const int before = *at == text_ ? 0 : byte_at(*at - 1);
      *pattern = next;
      return !in_set(before, item + 2, next - 1) && in_set(byte_at(*at), item + 2, next - 1);
    }
    *at = item[1] == 'b' ? balanced(*at, item + 2) : same_as_capture(*at, item[1]);
    *pattern = item + (item[1] == 'b' ? 4 : 2);
    return *at != nullptr;
  }

  const char* balanced(const char* at, const char* pair) {
    if (pair[0] == '\0' || pair[1] == '\0') luaL_error(lua_, "unbalanced pattern");
    if (*at != pair[0]) return nullptr;
    const char* const begin = at;
    for (int open = 1; ++at < end_;) {
      if (*at == pair[1]) {
        if (--open == 0) return at + 1;
      } else if (*at == pair[0]) {
        open++;
      }
    }
    interrupt_.count_steps(static_cast<size_t>(end_ - begin));
    return nullptr;
  }

  const char* same_as_capture(const char* at, char digit) {
    const int i = digit - '1';
    if (i < 0 || i >= count_ || captures_[i].size == kOpen)
      luaL_error(lua_, "invalid capture index");
    const ptrdiff_t size = captures_[i].size;
    if (size < 0 || end_ - at < size) return nullptr;
    return memcmp(captures_[i].begin, at, static_cast<size_t>(size)) == 0 ? at + size : nullptr;
  }

  // The end of one item: a sign, %x or a [set].
  const char* item_end(const char* pattern) {
    const char first = *pattern++;
    if (first == '%') {
      if (*pattern == '\0') luaL_error(lua_, "malformed pattern (ends with '%%')");
      return pattern + 1;
    }
    if (first != '[') return pattern;
    if (*pattern == '^') pattern++;
    do {  // a ] in the first place is of the set
      if (*pattern == '\0') luaL_error(lua_, "malformed pattern (missing ']')");
      if (*pattern++ == '%' && *pattern != '\0') pattern++;
    } while (*pattern != ']');
    return pattern + 1;
  }
  static bool fits_item(const char* at, const char* item, const char* next) {
    switch (*item) {
      case '.':
        return true;
      case '%':
        return in_class(byte_at(at), byte_at(item + 1));
      case '[':
        return in_set(byte_at(at), item, next - 1);
      default:
        return *item == *at;
    }
  }

  const char* expand_most(const char* at, const char* item, const char* next) {
    const char* last = at;
    while (last < end_ && fits_item(last, item, next)) last++;
    interrupt_.count_steps(static_cast<size_t>(last - at));
    for (; last >= at; last--) {
      if (const char* const end = follow(last, next + 1); end != nullptr) return end;
    }
    return nullptr;
  }
  const char* expand_least(const char* at, const char* item, const char* next) {
    for (;; at++) {
      if (const char* const end = follow(at, next + 1); end != nullptr) return end;
      if (at >= end_ || !fits_item(at, item, next)) return nullptr;
    }
  }

  const char* open_capture(const char* at, const char* pattern, ptrdiff_t size) {
    if (count_ == LUA_MAXCAPTURES) luaL_error(lua_, "too many captures");
    captures_[count_++] = {at, size};
    const char* const end = follow(at, pattern);
    if (end == nullptr) count_--;
    return end;
  }
  const char* close_capture(const char* at, const char* pattern) {
    int i = count_ - 1;
    while (i >= 0 && captures_[i].size != kOpen) i--;
    if (i < 0) luaL_error(lua_, "invalid pattern capture");
    captures_[i].size = at - captures_[i].begin;
    const char* const end = follow(at, pattern);
    if (end == nullptr) captures_[i].size = kOpen;
    return end;
  }

  lua_State* lua_;
  InterruptCheck interrupt_;
  const char* text_;
  const char* end_;
  int depth_ = 0;
  int count_ = 0;
  Capture captures_[LUA_MAXCAPTURES];
};

// ---- find, match, gmatch

// The place that the optional third argument names, from 0; negative: from the end.
size_t first_place(lua_State* lua, size_t size) {
  const auto length = static_cast<ptrdiff_t>(size);
  ptrdiff_t place = luaL_optinteger(lua, 3, 1);
  if (place < 0) place += length + 1;
  if (place <= 0) return 0;
  return place > length ? size : static_cast<size_t>(place - 1);
}

int search(lua_State* lua, bool wants_places) {
  size_t size = 0, pattern_size = 0;
  const char* const text = luaL_checklstring(lua, 1, &size);
  const char* pattern = luaL_checklstring(lua, 2, &pattern_size);
  const char* at = text + first_place(lua, size);
  const char* const end = text + size;
  if (wants_places &&
      (lua_toboolean(lua, 4) != 0 || strpbrk(pattern, "^$*+?.([%-") == nullptr)) {  // as it is
    const void* const found = memmem(at, static_cast<size_t>(end - at), pattern, pattern_size);
    if (found == nullptr) {
      lua_pushnil(lua);
      return 1;
    }
    const ptrdiff_t place = static_cast<const char*>(found) - text;
    lua_pushinteger(lua, place + 1);
    lua_pushinteger(lua, place + static_cast<ptrdiff_t>(pattern_size));
    return 2;
  }
  const bool anchored = *pattern == '^';
  if (anchored) pattern++;
  Matcher matcher(lua, text, size);
  do {
    const char* const match_end = matcher.match(at, pattern);
    if (match_end == nullptr) continue;
    if (!wants_places) return matcher.push_captures(at, match_end);
    lua_pushinteger(lua, at - text + 1);
    lua_pushinteger(lua, match_end - text);
    return 2 + matcher.push_captures(nullptr, nullptr);
  } while (at++ < end && !anchored);
  lua_pushnil(lua);
  return 1;
}

int find(lua_State* lua) { return search(lua, true); }
int match(lua_State* lua) { return search(lua, false); }

// Its upvalues: the text, the pattern, and where to go on.
int next_match(lua_State* lua) {
  size_t size = 0;
  const char* const text = lua_tolstring(lua, lua_upvalueindex(1), &size);
  const char* const pattern = lua_tostring(lua, lua_upvalueindex(2));
  Matcher matcher(lua, text, size);
  for (const char* at = text + lua_tointeger(lua, lua_upvalueindex(3)); at <= text + size; at++) {
    const char* const end = matcher.match(at, pattern);
    if (end == nullptr) continue;
    lua_pushinteger(lua, end - text + (end == at ? 1 : 0));  // an empty match must not come twice
    lua_replace(lua, lua_upvalueindex(3));
    return matcher.push_captures(at, end);
  }
  return 0;
}

int gmatch(lua_State* lua) {
  luaL_checkstring(lua, 1);
  luaL_checkstring(lua, 2);
  lua_settop(lua, 2);
  lua_pushinteger(lua, 0);
  lua_pushcclosure(lua, next_match, 3);
  return 1;
}

// ---- gsub: what replaces a match is the third argument

void add_template(lua_State* lua, luaL_Buffer* to, Matcher& matcher, const char* begin,
                  const char* end) {
  size_t size = 0;
  const char* const text = lua_tolstring(lua, 3, &size);
  for (size_t i = 0; i < size; i++) {
    if (text[i] != '%') {
      luaL_addchar(to, text[i]);
      continue;
    }
    i++;  // a % at the end has a zero byte after it
    if (isdigit(byte_at(text + i)) == 0) {
      luaL_addchar(to, text[i]);
    } else if (text[i] == '0') {
      luaL_addlstring(to, begin, static_cast<size_t>(end - begin));
    } else {
      matcher.push_capture(text[i] - '1', begin, end);
      luaL_addvalue(to);
    }
  }
}

void add_replacement(lua_State* lua, luaL_Buffer* to, Matcher& matcher, const char* begin,
                     const char* end) {
  switch (lua_type(lua, 3)) {
    case LUA_TFUNCTION:
      lua_pushvalue(lua, 3);
      lua_call(lua, matcher.push_captures(begin, end), 1);
      break;
    case LUA_TTABLE:
      matcher.push_capture(0, begin, end);
      lua_gettable(lua, 3);
      break;
    default:
      return add_template(lua, to, matcher, begin, end);
  }
  if (lua_toboolean(lua, -1) == 0) {  // the match stays
    lua_pop(lua, 1);
    lua_pushlstring(lua, begin, static_cast<size_t>(end - begin));
  } else if (lua_isstring(lua, -1) == 0) {
    luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
  }
  luaL_addvalue(to);
}

int gsub(lua_State* lua) {
  size_t size = 0;
  const char* at = luaL_checklstring(lua, 1, &size);
  const char* pattern = luaL_checkstring(lua, 2);
  const int type = lua_type(lua, 3);
  const int most = luaL_optint(lua, 4, static_cast<int>(size + 1));
  luaL_argcheck(
      lua,
      type == LUA_TNUMBER || type == LUA_TSTRING || type == LUA_TFUNCTION || type == LUA_TTABLE, 3,
      "string/function/table expected");
  const bool anchored = *pattern == '^';
  if (anchored) pattern++;
  const char* const end = at + size;
  Matcher matcher(lua, at, size);
  luaL_Buffer buffer;
  luaL_buffinit(lua, &buffer);
  int count = 0;
  while (count < most) {
    const char* const match_end = matcher.match(at, pattern);
    if (match_end != nullptr) {
      count++;
      add_replacement(lua, &buffer, matcher, at, match_end);
    }
    if (match_end != nullptr && match_end > at) {
      at = match_end;
    } else if (at < end) {
      luaL_addchar(&buffer, *at++);
    } else {
      break;
    }
    if (anchored) break;
  }
  luaL_addlstring(&buffer, at, static_cast<size_t>(end - at));
  luaL_pushresult(&buffer);
  lua_pushinteger(lua, count);
  return 2;
}

// ---- rep

int repeat(lua_State* lua) {
  size_t size = 0;
  const char* const text = luaL_checklstring(lua, 1, &size);
  const int count = luaL_checkint(lua, 2);
  if (count <= 0 || size == 0) {
    lua_pushliteral(lua, "");
    return 1;
  }
  const size_t total = size * static_cast<size_t>(count);  // < 2^61: a text has less than 2^30
  char few[512];
  char* const to = total <= sizeof few ? few : static_cast<char*>(lua_newuserdata(lua, total));
  memcpy(to, text, size);
  for (size_t done = size; done < total; done *= 2)
    memcpy(to + done, to, std::min(done, total - done));
  lua_pushlstring(lua, to, total);
  return 1;
}

}  // namespace

void replace_string_functions(lua_State* lua) {
  const luaL_Reg functions[] = {{"find", find},    {"match", match}, {"gmatch", gmatch},
                                {"gfind", gmatch}, {"gsub", gsub},   {"rep", repeat}};
  set_functions(lua, functions);
}

}  // namespace cobnut

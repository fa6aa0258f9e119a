// `struct`: bytes from values and back, by a format. The letters and their meaning are those of the
// library that Redis has:
//
//   > < =    big, little or native order, for what follows      !N   alignment, by default 8
//   b B h H l L i I iN IN T   signed and unsigned integers       x    a byte of padding
//   f d      float, double                                       s    text up to a zero byte
//   cN       N bytes; c0 takes its length from the value before it, or packs all of the text
#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>

#include "script/libraries.h"

namespace cobnut {
namespace {

constexpr size_t kIntegerBytesMax = 32;
constexpr size_t kNativeAlignment = 8;

struct Field {
  char kind = 0;
  size_t bytes = 0;
};

class Format {
 public:
  Format(lua_State* lua, const char* text) : lua_(lua), at_(text) {}

  bool little() const { return little_; }
  // The next field that takes bytes. False: there is none.
  bool next(Field* field) {
    while (*at_ != '\0') {
      const char kind = *at_++;
      switch (kind) {
        case ' ':
          continue;
        case '<':
        case '=':
          little_ = true;
          continue;
        case '>':
          little_ = false;
          continue;
        case '!':
          alignment_ = number(kNativeAlignment);
          if (!std::has_single_bit(alignment_)) luaL_error(lua_, "alignment is not a power of 2");
          continue;
        default:
          *field = {kind, bytes_of(kind)};
          return true;
      }
    }
    return false;
  }
  // Bytes to pass over before the field, when so many stand before it.
  size_t padding(const Field& field, size_t before) const {
    if (field.kind == 'c' || field.kind == 's' || field.kind == 'x' || field.bytes == 0) return 0;
    const size_t alignment = std::min(alignment_, field.bytes);
    if (alignment <= 1 || !std::has_single_bit(alignment)) return 0;
    return (alignment - before % alignment) % alignment;
  }

 private:
  size_t number(size_t otherwise) {
    if (*at_ < '0' || *at_ > '9') return otherwise;
    size_t value = 0;
    for (; *at_ >= '0' && *at_ <= '9'; at_++) {
      if (value > INT32_MAX / 10) luaL_error(lua_, "integral size overflow");
      value = value * 10 + static_cast<size_t>(*at_ - '0');
    }
    return value;
  }
  size_t bytes_of(char kind) {
    switch (kind) {
      case 'b':
      case 'B':
      case 'x':
        return 1;
      case 'h':
      case 'H':
        return sizeof(short);
      case 'l':
      case 'L':
        return sizeof(long);
      case 'T':
        return sizeof(size_t);
      case 'f':
        return sizeof(float);
      case 'd':
        return sizeof(double);
      case 's':
        return 0;
      case 'c':
        return number(1);
      case 'i':
      case 'I': {
        const size_t bytes = number(sizeof(int));
        if (bytes > kIntegerBytesMax)
          luaL_error(lua_, "integral size %d is larger than limit of %d", static_cast<int>(bytes),
                     static_cast<int>(kIntegerBytesMax));
        return bytes;
      }
      default:
        return static_cast<size_t>(luaL_error(lua_, "invalid format option '%c'", kind));
    }
  }

  lua_State* lua_;
  const char* at_;
  bool little_ = true;  // as all machines that this runs on
  size_t alignment_ = 1;
};

void add_raw_integer(luaL_Buffer* to, uint64_t value, bool negative, size_t bytes, bool little) {
  char text[kIntegerBytesMax];
  for (size_t i = 0; i < bytes; i++) {
    const size_t place = little ? i : bytes - 1 - i;
    const unsigned extension = negative ? 255 : 0;
    text[place] = static_cast<char>(i < 8 ? value >> (8 * i) & 255 : extension);
  }
  luaL_addlstring(to, text, bytes);
}

template <typename Number>
void add_raw_number(luaL_Buffer* to, double value, bool little) {
  const auto number = static_cast<Number>(value);
  char text[sizeof(Number)];
  memcpy(text, &number, sizeof text);
  if (!little) std::reverse(text, text + sizeof text);
  luaL_addlstring(to, text, sizeof text);
}

// A number as 64 bits: what is too large for a signed one counts as unsigned.
uint64_t integer_to_pack(lua_State* lua, int index, bool* negative) {
  const double number = luaL_checknumber(lua, index);
  *negative = number < 0;
  if (number >= 0x1p63) return number < 0x1p64 ? static_cast<uint64_t>(number) : UINT64_MAX;
  const bool fits = number >= -0x1p63;  // nan does not
  return fits ? static_cast<uint64_t>(static_cast<int64_t>(number)) : uint64_t{1} << 63;
}

// Returns how many bytes it has added.
size_t add_text(lua_State* lua, luaL_Buffer* to, const Field& field, int index) {
  const Bytes text = checked_text_at(lua, index);
  const size_t bytes = field.bytes == 0 ? text.size() : field.bytes;
  luaL_argcheck(lua, text.size() >= bytes, index, "string too short");
  luaL_addlstring(to, text.data(), bytes);
  if (field.kind == 's') luaL_addchar(to, '\0');
  return bytes + (field.kind == 's');
}

int struct_pack(lua_State* lua) {
  Format format(lua, luaL_checkstring(lua, 1));
  lua_pushnil(lua);  // parts the arguments from the pieces that the buffer keeps on the stack
  luaL_Buffer buffer;
  luaL_buffinit(lua, &buffer);
  size_t total = 0;
  int argument = 2;
  for (Field field; format.next(&field);) {
    for (size_t i = format.padding(field, total); i > 0; i--, total++) luaL_addchar(&buffer, '\0');
    bool negative = false;
    switch (field.kind) {
      case 'x':
        luaL_addchar(&buffer, '\0');
        break;
      case 'f':
        add_raw_number<float>(&buffer, luaL_checknumber(lua, argument++), format.little());
        break;
      case 'd':
        add_raw_number<double>(&buffer, luaL_checknumber(lua, argument++), format.little());
        break;
      case 's':
      case 'c':
        field.bytes = add_text(lua, &buffer, field, argument++);
        break;
      default: {
        const uint64_t value = integer_to_pack(lua, argument++, &negative);
        add_raw_integer(&buffer, value, negative, field.bytes, format.little());
      }
    }
    total += field.bytes;
  }
  luaL_pushresult(&buffer);
  return 1;
}

void push_integer(lua_State* lua, const char* from, const Field& field, bool little) {
  uint64_t value = 0;
  const size_t bytes = std::min<size_t>(field.bytes, 8);
  for (size_t i = 0; i < bytes; i++) {
    const size_t place = little ? i : field.bytes - 1 - i;
    value |= uint64_t{static_cast<unsigned char>(from[place])} << (8 * i);
  }
  const bool is_signed = field.kind >= 'a';
  if (!is_signed || bytes == 0) return lua_pushnumber(lua, static_cast<double>(value));
  const unsigned unused = static_cast<unsigned>(64 - 8 * bytes);
  lua_pushnumber(lua, static_cast<double>(static_cast<int64_t>(value << unused) >> unused));
}

template <typename Number>
void push_number(lua_State* lua, const char* from, bool little) {
  char text[sizeof(Number)];
  memcpy(text, from, sizeof text);
  if (!little) std::reverse(text, text + sizeof text);
  lua_pushnumber(lua, static_cast<double>(load_as<Number>(text)));
}

int struct_unpack(lua_State* lua) {
  Format format(lua, luaL_checkstring(lua, 1));
  size_t size = 0;
  const char* data = luaL_checklstring(lua, 2, &size);
  const int first = luaL_optint(lua, 3, 1);
  luaL_argcheck(lua, first > 0, 3, "offset must be 1 or greater");
  auto at = static_cast<size_t>(first) - 1;
  const int arguments = lua_gettop(lua);
  for (Field field; format.next(&field);) {
    luaL_checkstack(lua, 3, "too many results");
    at += format.padding(field, at);
    if (field.kind == 'c' && field.bytes == 0) {
      if (lua_gettop(lua) == arguments || !lua_isnumber(lua, -1))
        return luaL_error(lua, "format 'c0' needs a previous size");
      const double length = lua_tonumber(lua, -1);
      luaL_argcheck(lua, length >= 0 && length <= static_cast<double>(size), 2,
                    "data string too short");
      field.bytes = static_cast<size_t>(length);
      lua_pop(lua, 1);
    }
    luaL_argcheck(lua, at <= size && field.bytes <= size - at, 2, "data string too short");
    switch (field.kind) {
      case 'x':
        break;
      case 'f':
        push_number<float>(lua, data + at, format.little());
        break;
      case 'd':
        push_number<double>(lua, data + at, format.little());
        break;
      case 'c':
        lua_pushlstring(lua, data + at, field.bytes);
        break;
      case 's': {
        const auto* end = static_cast<const char*>(memchr(data + at, '\0', size - at));
        if (end == nullptr) return luaL_error(lua, "unfinished string in data");
        lua_pushlstring(lua, data + at, static_cast<size_t>(end - data) - at);
        at = static_cast<size_t>(end - data) + 1;
        break;
      }
      default:
        push_integer(lua, data + at, field, format.little());
    }
    at += field.bytes;
  }
  lua_pushnumber(lua, static_cast<double>(at + 1));
  return lua_gettop(lua) - arguments;
}

int size_of(lua_State* lua) {
  Format format(lua, luaL_checkstring(lua, 1));
  size_t total = 0;
  for (Field field; format.next(&field);) {
    if (field.kind == 's' || (field.kind == 'c' && field.bytes == 0))
      return luaL_argerror(lua, 1, "variable-size format in 'size'");
    total += format.padding(field, total) + field.bytes;
  }
  lua_pushnumber(lua, static_cast<double>(total));
  return 1;
}

}  // namespace

int open_struct(lua_State* lua) {
  const luaL_Reg functions[] = {
      {"pack", struct_pack}, {"unpack", struct_unpack}, {"size", size_of}};
  lua_createtable(lua, 0, 3);
  set_functions(lua, functions);
  return 1;
}

}  // namespace cobnut

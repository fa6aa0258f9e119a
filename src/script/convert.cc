#include "script/convert.h"

#include <algorithm>
#include <string>
#include <type_traits>

#include "base/numbers.h"

namespace cobnut {
namespace {

constexpr int kStackNeeded = 8;  // by one level of a value
static_assert(kStackNeeded <= LUA_MINSTACK);

// {name = text}
void push_single(lua_State* lua, const char* name, Bytes text) {
  lua_createtable(lua, 0, 1);
  set_text(lua, name, text);
}

// Reads one reply after another from bytes that this server has written.
class ReplyReader {
 public:
  ReplyReader(lua_State* lua, Bytes bytes) : lua_(lua), rest_(bytes) {}

  void push() {  // REQUIRES: the stack has room for kStackNeeded values
    const char kind = rest_.front();
    const Bytes line = take_line();
    switch (kind) {
      case '+':
        return push_single(lua_, "ok", line);
      case '-':
        return push_single(lua_, "err", line);
      case ':':
        return lua_pushnumber(lua_, static_cast<double>(parse_int(line).value_or(0)));
      case '$':
        return push_bulk(line);
      case '*':
        return line.front() == '-' ? lua_pushboolean(lua_, 0) : push_array(count(line));
      case '~':
        return push_table(count(line), true);
      case '%':
        return push_table(count(line), false);
      case '_':
        return lua_pushnil(lua_);
      case '#':
        return lua_pushboolean(lua_, line == "t");
      case ',':
        return push_double(line);
      case '(':
        return push_single(lua_, "big_number", line);
      case '=':
        return push_verbatim(count(line));
      case '|':  // an attribute says something about the reply that follows; nobody sees it
        for (size_t i = 0; i < 2 * count(line); i++) skip();
        return push();
      default:
        return lua_pushnil(lua_);
    }
  }

 private:
  Bytes take_line() {
    size_t end = 1;  // most lines have a few bytes, for which find() is slower
    while (end + 2 < rest_.size() && (rest_[end] != '\r' || rest_[end + 1] != '\n')) end++;
    const Bytes line(rest_.data() + 1, end - 1);
    rest_.remove_prefix(end + 2);
    return line;
  }
  static size_t count(Bytes digits) { return static_cast<size_t>(parse_int(digits).value_or(0)); }
  Bytes take(size_t bytes) {
    const Bytes taken = rest_.substr(0, bytes);
    rest_.remove_prefix(bytes + 2);
    return taken;
  }
  void make_room_for_elements() {
    luaL_checkstack(lua_, kStackNeeded, "a reply is nested too deeply");
  }
  void skip() {
    push();
    lua_pop(lua_, 1);
  }

  void push_bulk(Bytes size) {
    if (size.front() == '-') return lua_pushboolean(lua_, 0);
    push_text(lua_, take(count(size)));
  }
  void push_array(size_t size) {
    lua_createtable(lua_, static_cast<int>(std::min<size_t>(size, INT32_MAX)), 0);
    make_room_for_elements();
    for (size_t i = 1; i <= size; i++) {
      push();
      lua_rawseti(lua_, -2, static_cast<int>(i));
    }
  }
  void push_table(size_t size, bool is_set) {  // else a map
    lua_createtable(lua_, 0, 1);
    lua_createtable(lua_, 0, static_cast<int>(std::min<size_t>(size, INT32_MAX)));
    make_room_for_elements();
    for (size_t i = 0; i < size; i++) {
      push();
      is_set ? lua_pushboolean(lua_, 1) : push();
      lua_rawset(lua_, -3);
    }
    lua_setfield(lua_, -2, is_set ? "set" : "map");
  }
  void push_double(Bytes text) {
    lua_createtable(lua_, 0, 1);
    lua_pushnumber(lua_, parse_double(text).value_or(0));
    lua_setfield(lua_, -2, "double");
  }
  void push_verbatim(size_t size) {
    const Bytes text = take(size);  // "txt:..."
    lua_createtable(lua_, 0, 1);
    lua_createtable(lua_, 0, 2);
    set_text(lua_, "string", text.substr(4));
    set_text(lua_, "format", text.substr(0, 3));
    lua_setfield(lua_, -2, "verbatim_string");
  }

  lua_State* lua_;
  Bytes rest_;
};

std::string without_line_breaks(Bytes text) {
  std::string line(text);
  for (char& c : line) {
    if (c == '\r' || c == '\n') c = ' ';
  }
  return line;
}

// Pushes table[name], without metamethods, if it has this type.
bool push_field(lua_State* lua, const char* name, int type) {
  lua_pushstring(lua, name);
  lua_rawget(lua, -2);
  if (lua_type(lua, -1) == type) return true;
  lua_pop(lua, 1);
  return false;
}

// Counts what a reply would take instead of writing it. Its functions are those of Reply.
class ReplySizer {
 public:
  explicit ReplySizer(int resp) : resp_(resp) {}
  int resp() const { return resp_; }
  bool is_too_large() const { return bytes_ > kReplyMax; }

  void add(size_t bytes) { bytes_ += bytes + kHeader; }
  void bulk(Bytes text) { add(text.size()); }
  void simple(Bytes text) { add(text.size()); }
  void error(Bytes text) { add(text.size() + kTable); }  // in the place of a table
  void script_error(Bytes text) { error(text); }
  void error_again(Bytes text) { add(text.size()); }
  void big_number(Bytes digits) { add(digits.size()); }
  void verbatim(Bytes text, const char*) { add(text.size()); }
  void integer(int64_t) { add(0); }
  void real(double) { add(0); }
  void boolean(bool) { add(0); }
  void null() { add(0); }
  void array(size_t) { add(kTable); }
  void map(size_t) { add(kTable); }
  void set(size_t) { add(kTable); }

 private:
  static constexpr size_t kReplyMax = size_t{1} << 30;
  static constexpr size_t kHeader = 16;
  static constexpr size_t kTable = 64;  // what an empty one takes in Lua

  int resp_;
  size_t bytes_ = 0;
};

// Writes the value on top to a Reply, or to a ReplySizer.
template <typename To>
class ReplyConverter {
 public:
  ReplyConverter(lua_State* lua, int script_resp, To& reply)
      : lua_(lua), script_resp_(script_resp), reply_(reply), whole_(lua_gettop(lua)) {}

  void write() {  // pops the value
    if (!lua_checkstack(lua_, kStackNeeded)) {
      reply_.error("ERR reached lua stack limit");
      return lua_pop(lua_, 1);
    }
    switch (lua_type(lua_, -1)) {
      case LUA_TSTRING:
        reply_.bulk(text_at(lua_, -1));
        break;
      case LUA_TNUMBER:
        reply_.integer(to_integer(lua_tonumber(lua_, -1)));
        break;
      case LUA_TBOOLEAN:
        write_boolean(lua_toboolean(lua_, -1) != 0);
        break;
      case LUA_TTABLE:
        write_table();
        break;
      default:
        reply_.null();
    }
    lua_pop(lua_, 1);
  }

 private:
  static constexpr bool kMeasures = std::is_same_v<To, ReplySizer>;

  // As C converts on x86, also what does not fit.
  static int64_t to_integer(double number) {
    return number >= -0x1p63 && number < 0x1p63 ? static_cast<int64_t>(number) : INT64_MIN;
  }
  void write_boolean(bool value) {
    if (script_resp_ == 3) return reply_.boolean(value);
    value ? reply_.integer(1) : reply_.null();
  }

  // Before the first table of a reply with tables in tables is written: one may be in there many
  // times, or in itself. False: it is too large, and the error is written.
  [[gnu::noinline]] bool fits() {
    if constexpr (kMeasures) {
      return !reply_.is_too_large();
    } else {
      if (is_measured_) return true;
      is_measured_ = true;
      ReplySizer measure(reply_.resp());
      lua_pushvalue(lua_, whole_);
      ReplyConverter<ReplySizer>(lua_, script_resp_, measure).write();
      if (measure.is_too_large()) reply_.error("ERR the reply of the script is larger than 1 GB");
      return !measure.is_too_large();
    }
  }

  // What look_through() has found. It is a member, since values are nested up to 8000 deep: each
  // level of the recursion has to take little of the stack.
  struct Array {
    size_t elements = 0;
    size_t bytes = 0;  // total length of the strings
    bool has_tables = false;
  };
  void add_top() {
    const int type = lua_type(lua_, -1);
    if (type == LUA_TSTRING) array_.bytes += lua_objlen(lua_, -1);
    array_.has_tables |= type == LUA_TTABLE;
    array_.elements++;
  }

  void look_through() {  // up to the first nil
    array_ = {};
    for (;;) {
      lua_rawgeti(lua_, -1, static_cast<int>(array_.elements + 1));
      const bool ends = lua_isnil(lua_, -1);
      if (!ends) add_top();
      lua_pop(lua_, 1);
      if (ends) return;
    }
  }
  // The same if the table has few keys, and all are numbers; false: it has others. Asking for the
  // names in write_table() takes longer.
  bool look_through_small() {
    constexpr size_t kFew = 8;
    array_ = {};
    bool in_row = true;  // the keys are 1, 2, ...
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) {
      if (lua_type(lua_, -2) != LUA_TNUMBER || array_.elements == kFew) {
        lua_pop(lua_, 2);
        return false;
      }
      add_top();
      in_row &= lua_tonumber(lua_, -2) == static_cast<double>(array_.elements);
    }
    if (!in_row) look_through();
    return true;
  }

  // Out of line, as all that has texts of its own: these would lie in each level of the recursion.
  [[gnu::noinline]] void write_error() {  // the text on top, the table below it
    const Bytes text = text_at(lua_, -1);
    lua_pushvalue(lua_, -2);
    const bool counted = push_field(lua_, kCountedField, LUA_TBOOLEAN);
    lua_pop(lua_, counted ? 2 : 1);
    const std::string line = without_line_breaks(text);
    counted ? reply_.error_again(line) : reply_.script_error(line);
  }

  [[gnu::noinline]] void write_status() { reply_.simple(without_line_breaks(text_at(lua_, -1))); }
  [[gnu::noinline]] void write_big_number() {
    reply_.big_number(without_line_breaks(text_at(lua_, -1)));
  }

  void write_table() {
    if (look_through_small()) return write_elements();
    if (push_field(lua_, "err", LUA_TSTRING)) {
      write_error();
    } else if (push_field(lua_, "ok", LUA_TSTRING)) {
      write_status();
    } else if (push_field(lua_, "double", LUA_TNUMBER)) {
      reply_.real(lua_tonumber(lua_, -1));
    } else if (push_field(lua_, "big_number", LUA_TSTRING)) {
      write_big_number();
    } else if (push_field(lua_, "verbatim_string", LUA_TTABLE)) {
      write_verbatim();
    } else if (push_field(lua_, "map", LUA_TTABLE)) {
      write_members(true);
    } else if (push_field(lua_, "set", LUA_TTABLE)) {
      write_members(false);
    } else {
      look_through();
      return write_elements();
    }
    lua_pop(lua_, 1);
  }

  [[gnu::noinline]] void write_verbatim() {
    if (!push_field(lua_, "format", LUA_TSTRING)) return reply_.null();
    const Bytes given = text_at(lua_, -1);
    char format[] = "   ";
    std::copy_n(given.begin(), std::min<size_t>(given.size(), 3), format);
    lua_pop(lua_, 1);
    if (!push_field(lua_, "string", LUA_TSTRING)) return reply_.null();
    reply_.verbatim(text_at(lua_, -1), format);
    lua_pop(lua_, 1);
  }

  void write_members(bool with_values) {
    if (!fits()) return;
    size_t members = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) members++;
    with_values ? reply_.map(members) : reply_.set(members);
    lua_pushnil(lua_);
    while (lua_next(lua_, -2) != 0) {
      lua_pushvalue(lua_, -2);
      write();
      with_values ? write() : lua_pop(lua_, 1);
    }
  }

  // Writes the elements of the array that look_through() has examined.
  void write_elements() {
    constexpr size_t kSmall = size_t{1} << 20;
    if ((array_.has_tables || array_.bytes > kSmall) && !fits()) return;
    const size_t elements = array_.elements;
    reply_.array(elements);
    for (size_t i = 1; i <= elements; i++) {
      lua_rawgeti(lua_, -1, static_cast<int>(i));
      write();
    }
  }

  lua_State* lua_;
  int script_resp_;
  To& reply_;
  int whole_;  // place of the value
  bool is_measured_ = false;
  Array array_;
};

}  // namespace

void push_reply(lua_State* lua, Bytes reply) { ReplyReader(lua, reply).push(); }

void push_error(lua_State* lua, Bytes text) { push_single(lua, "err", text); }

void reply_with_top(lua_State* lua, int script_resp, Reply& reply) {
  ReplyConverter<Reply>(lua, script_resp, reply).write();
}

}  // namespace cobnut

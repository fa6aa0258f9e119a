// Functions of `table` that can take long. They do what those of Lua 5.1 do, step by step, but can
// be interrupted.
#include "script/interrupt_check.h"
#include "script/libraries.h"

namespace cobnut {
namespace {

int size_of_table(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  return static_cast<int>(lua_objlen(lua, 1));
}

int insert(lua_State* lua) {
  int end = size_of_table(lua) + 1;
  const int arguments = lua_gettop(lua);
  if (arguments != 2 && arguments != 3)
    return luaL_error(lua, "wrong number of arguments to 'insert'");
  const int place = arguments == 2 ? end : luaL_checkint(lua, 2);
  InterruptCheck interrupt(lua);
  for (; end > place; end--) {
    interrupt.count_steps();
    lua_rawgeti(lua, 1, end - 1);
    lua_rawseti(lua, 1, end);
  }
  lua_rawseti(lua, 1, place);
  return 0;
}

// A quicksort. Where elements are equal their order shows each step, so these are those of Lua.
class Sorter {
 public:
  explicit Sorter(lua_State* lua) : lua_(lua), interrupt_(lua), by_function_(!lua_isnil(lua, 2)) {}

  void sort(int low, int high) {
    while (low < high) {
      if (order_ends_and_middle(low, high)) return;
      const int middle = split(low, high);
      // The smaller part first, so that few calls are open at a time.
      if (middle - low < high - middle) {
        sort(low, middle - 1);
        low = middle + 1;
      } else {
        sort(middle + 1, high);
        high = middle - 1;
      }
    }
  }

 private:
  // Whether the value at stack place `a` comes before that at `b`; both count from the top.
  bool is_less(int a, int b) {
    interrupt_.count_steps();
    if (!by_function_) return lua_lessthan(lua_, a, b) != 0;
    lua_pushvalue(lua_, 2);
    lua_pushvalue(lua_, a - 1);
    lua_pushvalue(lua_, b - 2);
    lua_call(lua_, 2, 1);
    const bool less = lua_toboolean(lua_, -1) != 0;
    lua_pop(lua_, 1);
    return less;
  }
  void get(int i) { lua_rawgeti(lua_, 1, i); }
  void set_two(int i, int j) {  // pops two values: t[i] = that on top, t[j] = that below
    lua_rawseti(lua_, 1, i);
    lua_rawseti(lua_, 1, j);
  }

  // True: there are no other elements.
  bool order_ends_and_middle(int low, int high) {
    get(low);
    get(high);
    is_less(-1, -2) ? set_two(low, high) : lua_pop(lua_, 2);
    if (high - low == 1) return true;
    const int middle = static_cast<int>((int64_t{low} + high) / 2);
    get(middle);
    get(low);
    if (is_less(-2, -1)) {
      set_two(middle, low);
    } else {
      lua_pop(lua_, 1);
      get(high);
      is_less(-1, -2) ? set_two(middle, high) : lua_pop(lua_, 2);
    }
    return high - low == 2;
  }

  // Brings what is less than the middle element before it, and the rest after it.
  int split(int low, int high) {
    const int middle = static_cast<int>((int64_t{low} + high) / 2);
    get(middle);
    lua_pushvalue(lua_, -1);
    get(high - 1);
    set_two(middle, high - 1);
    int i = low, j = high - 1;
    for (;;) {
      for (get(++i); is_less(-1, -2); get(++i)) {
        if (i > high) luaL_error(lua_, "invalid order function for sorting");
        lua_pop(lua_, 1);
      }
      for (get(--j); is_less(-3, -1); get(--j)) {
        if (j < low) luaL_error(lua_, "invalid order function for sorting");
        lua_pop(lua_, 1);
      }
      if (j < i) break;
      set_two(i, j);
    }
    lua_pop(lua_, 3);
    get(high - 1);
    get(i);
    set_two(high - 1, i);
    return i;
  }

  lua_State* lua_;
  InterruptCheck interrupt_;
  bool by_function_;
};

int sort(lua_State* lua) {
  const int size = size_of_table(lua);
  luaL_checkstack(lua, 40, "");
  if (!lua_isnoneornil(lua, 2)) luaL_checktype(lua, 2, LUA_TFUNCTION);
  lua_settop(lua, 2);
  Sorter(lua).sort(1, size);
  return 0;
}

}  // namespace

void replace_table_functions(lua_State* lua) {
  const luaL_Reg functions[] = {{"insert", insert}, {"sort", sort}};
  set_functions(lua, functions);
}

}  // namespace cobnut

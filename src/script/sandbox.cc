#include "script/sandbox.h"

#include <algorithm>
#include <cstring>

#include "script/interrupt_check.h"
#include "script/libraries.h"

namespace cobnut {
namespace {

// Addresses of these are names in the registry.
constexpr char kGlobals = 0;          // the real table of globals
constexpr char kProtectedTables = 0;  // weak: protected table -> real table
constexpr char kFunctionGlobals = 0;
constexpr char kLoadingGlobals = 0;  // what follows them while a library is being loaded
constexpr char kRunningGlobals = 0;  // and otherwise

constexpr const char* kReadonlyError = "Attempt to modify a readonly table";

void push_registry(lua_State* lua, const void* name) {
  lua_pushlightuserdata(lua, const_cast<void*>(name));
  lua_rawget(lua, LUA_REGISTRYINDEX);
}

void set_registry(lua_State* lua, const void* name) {  // pops the value
  lua_pushlightuserdata(lua, const_cast<void*>(name));
  lua_insert(lua, -2);
  lua_rawset(lua, LUA_REGISTRYINDEX);
}

// Pushes the real table behind the protected one at `index`, or nothing.
bool push_real(lua_State* lua, int index) {
  if (!lua_istable(lua, index)) return false;
  lua_pushvalue(lua, index);
  push_registry(lua, &kProtectedTables);
  lua_insert(lua, -2);
  lua_rawget(lua, -2);
  lua_remove(lua, -2);
  if (lua_istable(lua, -1)) return true;
  lua_pop(lua, 1);
  return false;
}

int refuse_write(lua_State* lua) { return luaL_error(lua, "%s", kReadonlyError); }

int refuse_change(lua_State* lua) {  // as Redis's functions do, without a line
  lua_pushstring(lua, kReadonlyError);
  return lua_error(lua);
}

// Wrappers have the original as their upvalue. They call it as if it were in their place, so that
// errors name the same function and line.
int call_original(lua_State* lua) { return lua_tocfunction(lua, lua_upvalueindex(1))(lua); }

// For functions that change their first argument.
int change_unprotected(lua_State* lua) {
  return push_real(lua, 1) ? refuse_change(lua) : call_original(lua);
}

// setfenv(): level 0 would change the globals of all scripts.
int set_environment(lua_State* lua) {
  const bool of_all = lua_isnumber(lua, 1) != 0 && lua_tointeger(lua, 1) == 0;
  return of_all ? refuse_change(lua) : call_original(lua);
}

// Calls the script's error handler, which is its upvalue, unless the script is being stopped. The
// hook raises that error, and Lua runs no hook inside a hook. So nothing could stop the handler.
int handle_unless_stopped(lua_State* lua) {
  lua_settop(lua, 1);
  if (is_being_stopped(lua)) return 1;
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_insert(lua, 1);
  lua_call(lua, 1, 1);
  return 1;
}

// xpcall()
int call_with_handler(lua_State* lua) {
  if (lua_isfunction(lua, 2)) {
    lua_settop(lua, 2);
    lua_pushcclosure(lua, handle_unless_stopped, 1);
  }
  return call_original(lua);
}

// For functions that read their first argument.
int read_behind(lua_State* lua) {
  if (push_real(lua, 1)) lua_replace(lua, 1);
  return call_original(lua);
}

// Its second upvalue is what scripts see of the metatable of texts.
int get_metatable(lua_State* lua) {
  if (lua_type(lua, 1) == LUA_TSTRING) {
    lua_pushvalue(lua, lua_upvalueindex(2));
    return 1;
  }
  if (!push_real(lua, 1)) return call_original(lua);
  if (lua_getmetatable(lua, -1) == 0) {
    lua_pushnil(lua);
    return 1;
  }
  protect_table(lua);
  return 1;
}

// Its upvalues are Lua's own next(), which is quick, and the one that knows protected tables. The
// script gets what pairs() returns, so that is never a real table.
int get_pairs(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const bool is_protected = push_real(lua, 1);
  lua_pushvalue(lua, lua_upvalueindex(is_protected ? 2 : 1));
  lua_pushvalue(lua, 1);
  lua_pushnil(lua);
  return 3;
}

int no_such_global(lua_State* lua) {
  return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'",
                    luaL_optstring(lua, 2, "?"));
}

// -- putting it together

// Wraps table[name], the table being on top.
void wrap(lua_State* lua, const char* name, lua_CFunction wrapper) {
  lua_getfield(lua, -1, name);
  lua_pushcclosure(lua, wrapper, 1);
  lua_setfield(lua, -2, name);
}

// Gives the table on top an error for names that are not there.
void refuse_unknown_names(lua_State* lua) {
  lua_newtable(lua);
  lua_pushcfunction(lua, no_such_global);
  lua_setfield(lua, -2, "__index");
  lua_setmetatable(lua, -2);
}

// Keeps these fields only of the table on top.
void keep_only(lua_State* lua, std::initializer_list<const char*> names) {
  lua_newtable(lua);
  for (const char* name : names) {
    lua_getfield(lua, -2, name);
    lua_setfield(lua, -2, name);
  }
  lua_replace(lua, -2);
}

void open_lua_library(lua_State* lua, const char* name, lua_CFunction open) {
  lua_pushcfunction(lua, open);
  lua_pushstring(lua, name);
  lua_call(lua, 1, 0);
}

constexpr const char* kBuiltins[] = {
    "assert",   "error",        "gcinfo",   "getfenv", "getmetatable", "ipairs",
    "next",     "rawequal",     "rawget",   "rawset",  "select",       "setfenv",
    "tostring", "setmetatable", "tonumber", "type",    "_VERSION",     "xpcall"};
constexpr const char* kLibraries[] = {"string", "table", "math",     "bit",   "coroutine",
                                      "os",     "cjson", "cmsgpack", "struct"};

// Whether a library of functions does not see this global while it is loaded.
bool is_hidden_from_loading(const char* name) {
  if (strcmp(name, "coroutine") == 0) return false;
  return strcmp(name, "getmetatable") == 0 ||
         std::ranges::any_of(kLibraries, [&](const char* l) { return strcmp(l, name) == 0; });
}

void open_libraries(lua_State* lua) {
  open_lua_library(lua, "", luaopen_base);  // coroutine, too
  open_lua_library(lua, LUA_TABLIBNAME, luaopen_table);
  open_lua_library(lua, LUA_STRLIBNAME, luaopen_string);
  open_lua_library(lua, LUA_MATHLIBNAME, luaopen_math);
  open_lua_library(lua, LUA_OSLIBNAME, luaopen_os);
  const luaL_Reg own[] = {
      {"bit", open_bit}, {"cjson", open_json}, {"cmsgpack", open_msgpack}, {"struct", open_struct}};
  for (const luaL_Reg& library : own) {
    library.func(lua);
    lua_setglobal(lua, library.name);
  }
}

// Makes the library on top safe, and protects it.
void tame_library(lua_State* lua, const char* name) {
  if (strcmp(name, "os") == 0) keep_only(lua, {"clock"});
  if (strcmp(name, "math") == 0) replace_math_functions(lua);
  if (strcmp(name, "string") == 0) replace_string_functions(lua);
  if (strcmp(name, "table") == 0) {
    replace_table_functions(lua);
    for (const char* changes : {"insert", "remove", "sort", "setn"})
      wrap(lua, changes, change_unprotected);
    for (const char* reads : {"foreach", "foreachi", "concat"}) wrap(lua, reads, read_behind);
  }
  protect_table(lua);
}

// The functions that know protected tables, in the table on top.
void wrap_builtins(lua_State* lua) {
  lua_getfield(lua, -1, "next");
  lua_insert(lua, -2);  // for pairs()
  for (const char* reads : {"next", "rawget"}) wrap(lua, reads, read_behind);
  for (const char* changes : {"rawset", "setmetatable"}) wrap(lua, changes, change_unprotected);
  wrap(lua, "setfenv", set_environment);
  wrap(lua, "xpcall", call_with_handler);
  lua_pushvalue(lua, -2);
  lua_getfield(lua, -2, "next");
  lua_pushcclosure(lua, get_pairs, 2);
  lua_setfield(lua, -2, "pairs");
  lua_remove(lua, -2);
  lua_getfield(lua, -1, "getmetatable");
  lua_newtable(lua);
  lua_getfield(lua, -3, "string");
  lua_setfield(lua, -2, "__index");
  protect_table(lua);
  lua_pushcclosure(lua, get_metatable, 2);
  lua_setfield(lua, -2, "getmetatable");
}

}  // namespace

void protect_table(lua_State* lua) {
  lua_newtable(lua);  // the protected one
  lua_createtable(lua, 0, 3);
  lua_pushvalue(lua, -3);
  lua_setfield(lua, -2, "__index");
  lua_pushcfunction(lua, refuse_write);
  lua_setfield(lua, -2, "__newindex");
  lua_pushboolean(lua, 0);
  lua_setfield(lua, -2, "__metatable");
  lua_setmetatable(lua, -2);
  push_registry(lua, &kProtectedTables);
  lua_pushvalue(lua, -2);
  lua_pushvalue(lua, -4);
  lua_rawset(lua, -3);
  lua_pop(lua, 1);
  lua_replace(lua, -2);
}

void open_sandbox(lua_State* lua, void (*add)(lua_State*)) {
  lua_newtable(lua);
  lua_newtable(lua);
  set_text(lua, "__mode", "k");
  lua_setmetatable(lua, -2);
  set_registry(lua, &kProtectedTables);

  open_libraries(lua);
  lua_newtable(lua);  // the globals of scripts
  for (const char* name : kBuiltins) {
    lua_getglobal(lua, name);
    lua_setfield(lua, -2, name);
  }
  replace_base_functions(lua);
  for (const char* name : kLibraries) {
    lua_getglobal(lua, name);
    tame_library(lua, name);
    lua_setfield(lua, -2, name);
  }
  wrap_builtins(lua);
  add(lua);
  refuse_unknown_names(lua);

  lua_pushvalue(lua, -1);
  set_registry(lua, &kGlobals);
  lua_pushvalue(lua, -1);
  protect_table(lua);
  lua_pushvalue(lua, -1);
  lua_setfield(lua, -3, "_G");
  lua_replace(lua, LUA_GLOBALSINDEX);  // all that is compiled from now on sees these
}

void open_function_globals(lua_State* lua) {  // `redis` of loading on top
  refuse_unknown_names(lua);
  protect_table(lua);
  push_registry(lua, &kGlobals);
  for (const bool loading : {true, false}) {
    lua_newtable(lua);
    for (lua_pushnil(lua); lua_next(lua, -3) != 0;) {  // a copy of the globals of scripts
      const char* name = lua_tostring(lua, -2);
      const bool is_api = strcmp(name, "redis") == 0 || strcmp(name, "server") == 0;
      if (loading && is_api) {
        lua_pop(lua, 1);
        lua_pushvalue(lua, -4);
      }
      if ((loading && is_hidden_from_loading(name)) || strcmp(name, "__redis__err__handler") == 0) {
        lua_pop(lua, 1);
      } else {
        lua_setfield(lua, -3, name);
      }
    }
    refuse_unknown_names(lua);
    set_registry(lua, loading ? &kLoadingGlobals : &kRunningGlobals);
  }
  lua_pop(lua, 2);
  push_registry(lua, &kRunningGlobals);
  protect_table(lua);
  for (const char* tables : {&kRunningGlobals, &kLoadingGlobals}) {
    push_registry(lua, tables);
    lua_pushvalue(lua, -2);
    lua_setfield(lua, -2, "_G");
    lua_pop(lua, 1);
  }
  set_registry(lua, &kFunctionGlobals);
}

void push_function_globals(lua_State* lua) { push_registry(lua, &kFunctionGlobals); }

void set_function_loading(lua_State* lua, bool loading) {
  push_function_globals(lua);
  lua_getmetatable(lua, -1);
  push_registry(lua, loading ? &kLoadingGlobals : &kRunningGlobals);
  lua_setfield(lua, -2, "__index");
  lua_pop(lua, 2);
}

}  // namespace cobnut

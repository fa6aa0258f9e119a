// Libraries of functions: their code runs once, and registers them.
#include "base/clock.h"
#include "base/text.h"
#include "script/convert.h"
#include "script/interpreter.h"
#include "script/libraries.h"
#include "script/sandbox.h"

namespace cobnut {
namespace {

constexpr int kInstructionsBetweenLooks = 100'000;

// Reads the fields of the table at 1, and leaves the callback on top. Returns what is wrong.
const char* read_named(lua_State* lua, LuaFunction* function) {
  bool has_callback = false;
  for (lua_pushnil(lua); lua_next(lua, 1) != 0; lua_pop(lua, 1)) {
    const Bytes name = lua_type(lua, -2) == LUA_TSTRING ? text_at(lua, -2) : Bytes();
    const int type = lua_type(lua, -1);
    if (name == "function_name") {
      if (lua_isstring(lua, -1) == 0)
        return "ERR function_name argument given to server.register_function must be a string";
      function->name = text_at(lua, -1);
    } else if (name == "description") {
      if (lua_isstring(lua, -1) == 0)
        return "ERR description argument given to server.register_function must be a string";
      function->description = text_at(lua, -1);
    } else if (name == "callback") {
      if (type != LUA_TFUNCTION)
        return "ERR callback argument given to server.register_function must be a function";
      has_callback = true;
    } else if (name == "flags") {
      if (type != LUA_TTABLE)
        return "ERR flags argument to server.register_function must be a table representing "
               "function flags";
      for (int i = 1;; i++) {
        lua_rawgeti(lua, -1, i);
        const bool end = lua_isnil(lua, -1);
        const bool known = !end && lua_type(lua, -1) == LUA_TSTRING &&
                           set_script_flag(&function->flags, text_at(lua, -1));
        if (known) function->flag_names.emplace_back(text_at(lua, -1));
        lua_pop(lua, 1);
        if (end) break;
        if (!known) return "ERR unknown flag given";
      }
    } else {
      return "ERR unknown argument given to server.register_function";
    }
  }
  if (function->name.empty())
    return "ERR server.register_function must get a function name argument";
  if (!has_callback) return "ERR server.register_function must get a callback argument";
  lua_getfield(lua, 1, "callback");
  return nullptr;
}

// Adds the function's name to the library's `names`. Returns what is wrong with it instead.
const char* add_function_name(std::set<std::string>& names, const LuaFunction& function) {
  if (!is_function_or_library_name(function.name))
    return "ERR Function names can only contain letters, numbers, or underscores(_) and must be at "
           "least one character long";
  const bool is_new = names.insert(to_lower(function.name)).second;
  return is_new ? nullptr : "ERR Function already exists in the library";
}

}  // namespace

Status Interpreter::load_library(Library& library, int64_t longest_ms) {
  bool compiled = false;
  library.functions.clear();
  give_up_arg_arrays();
  loading_ = &library;
  loading_until_ms_ = monotonic_clock_ms() + longest_ms;
  memory_max_ = script_memory_max_;
  if (longest_ms == kNewLibraryMs) limit_memory();  // a known one must load whatever else runs
  const Status loaded = protect([&] {
    if (compile_text(lua_, library.body(), "@user_function") != 0) lua_error(lua_);
    compiled = true;
    push_function_globals(lua_);
    lua_setfenv(lua_, -2);
    set_function_loading(lua_, true);
    lua_sethook(lua_, on_count, LUA_MASKCOUNT, kInstructionsBetweenLooks);
    if (lua_pcall(lua_, 0, 0, 0) == 0) return;
    if (lua_istable(lua_, -1)) {
      lua_pushliteral(lua_, "err");
      lua_rawget(lua_, -2);
    } else if (lua_isstring(lua_, -1) != 0) {
      lua_pushliteral(lua_, "ERR ");
      lua_insert(lua_, -2);
      lua_concat(lua_, 2);
    }
    lua_error(lua_);
  });
  lua_sethook(lua_, nullptr, 0, 0);
  loading_ = nullptr;
  registered_.clear();
  memory_max_ = SIZE_MAX;
  static_cast<void>(protect([this] { set_function_loading(lua_, false); }));
  collect_garbage();
  end_reservation();
  if (loaded.ok())
    return library.functions.empty() ? Status(Error{"ERR No functions registered"}) : Status(Ok{});
  if (!compiled) return Error{"ERR Error compiling function: " + loaded.error()};
  return Error{"ERR Error registering functions: " + loaded.error()};
}

void Interpreter::unload_library(const Library& library) {
  static_cast<void>(protect([&] {
    lua_rawgeti(lua_, LUA_REGISTRYINDEX, refs_.callbacks);
    for (const LuaFunction& function : library.functions) {
      lua_pushnil(lua_);
      lua_setfield(lua_, -2, function.name.c_str());
    }
  }));
}

// register_function(name, callback), or one table with named fields.
int Interpreter::register_function(lua_State* lua) {
  Interpreter& self = of(lua);
  if (self.loading_ == nullptr)
    return raise_error(lua,
                       "ERR server.register_function can only be called on FUNCTION LOAD command");
  // A member, because an error jumps over the end of this function and would leak a local one.
  LuaFunction& function = self.registering_ = {};
  const char* wrong = nullptr;
  if (lua_gettop(lua) < 1 || lua_gettop(lua) > 2) {
    wrong = "ERR wrong number of arguments to server.register_function";
  } else if (lua_gettop(lua) == 1) {
    wrong = lua_istable(lua, 1) ? read_named(lua, &function)
                                : "ERR calling server.register_function with a single argument is "
                                  "only applicable to Lua table (representing named arguments).";
  } else if (lua_isstring(lua, 1) == 0) {
    wrong = "ERR first argument to server.register_function must be a string";
  } else if (!lua_isfunction(lua, 2)) {
    wrong = "ERR second argument to server.register_function must be a function";
  } else {
    function.name = text_at(lua, 1);
  }
  if (wrong == nullptr) wrong = add_function_name(self.registered_, function);
  if (wrong != nullptr) return raise_error(lua, wrong);
  lua_rawgeti(lua, LUA_REGISTRYINDEX, self.refs_.callbacks);
  lua_pushvalue(lua, -2);
  lua_setfield(lua, -2, function.name.c_str());
  self.loading_->functions.push_back(std::move(function));
  return 0;
}

}  // namespace cobnut

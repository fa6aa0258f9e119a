// What scripts call: `redis`, and what has to know the interpreter.
#include <cstdio>
#include <cstring>

#include "base/log.h"
#include "base/numbers.h"
#include "base/sha1.h"
#include "base/version.h"
#include "script/convert.h"
#include "script/interpreter.h"
#include "script/libraries.h"
#include "script/lua.h"
#include "script/sandbox.h"

namespace cobnut {
namespace {

constexpr int kArgsMax = 1 << 20;  // most arguments of one redis.call, the same as for a request

// Turns the numbers among the arguments into texts, in their places: whole numbers without an
// exponent, others so that they read back equal. False: one is neither number nor text.
bool arguments_to_texts(lua_State* lua, int count) {
  for (int i = 1; i <= count; i++) {
    const int type = lua_type(lua, i);
    if (type == LUA_TSTRING) continue;
    if (type != LUA_TNUMBER) return false;
    const double number = lua_tonumber(lua, i);
    const bool whole = number >= -0x1p62 && number <= 0x1p62 &&
                       static_cast<double>(static_cast<int64_t>(number)) == number;
    char digits[64];
    const size_t size =
        whole ? format_int(static_cast<int64_t>(number), digits) : format_double(number, digits);
    lua_pushlstring(lua, digits, size);
    lua_replace(lua, i);
  }
  return true;
}

// ---- the functions and constants of `redis` that need no interpreter

int sha1hex(lua_State* lua) {
  if (lua_gettop(lua) != 1) return raise_error(lua, "ERR wrong number of arguments");
  const Bytes text = text_at(lua, 1);
  char digits[41];
  const Sha1 sum = sha1(text);
  for (size_t i = 0; i < sum.size(); i++) snprintf(digits + 2 * i, 3, "%02x", sum[i]);
  lua_pushlstring(lua, digits, 40);
  return 1;
}

int error_reply(lua_State* lua) {
  if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
    push_error(lua, "ERR wrong number or type of arguments");
    return 1;
  }
  Bytes text = text_at(lua, 1);
  if (text.starts_with('-')) text.remove_prefix(1);
  // A text of one word has no code.
  const bool has_code = text.find(' ') != Bytes::npos;
  lua_pushliteral(lua, "ERR ");
  push_text(lua, text);
  if (!has_code) lua_concat(lua, 2);
  push_error(lua, text_at(lua, -1));
  return 1;
}

int status_reply(lua_State* lua) {
  if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
    push_error(lua, "ERR wrong number or type of arguments");
    return 1;
  }
  lua_createtable(lua, 0, 1);
  lua_pushvalue(lua, 1);
  lua_setfield(lua, -2, "ok");
  return 1;
}

constexpr int kReplicate = 3;  // REPL_ALL: to the log and to replicas

// Everything is kept and replicated, which a script can't change here.
int set_repl(lua_State* lua) {
  if (lua_gettop(lua) != 1) return raise_error(lua, "ERR redis.set_repl() requires one argument.");
  const lua_Integer flags = lua_tointeger(lua, 1);
  if ((flags & ~kReplicate) != 0)
    return raise_error(
        lua, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
  return 0;
}

template <bool kAnswer>
int say(lua_State* lua) {
  lua_pushboolean(lua, kAnswer);
  return 1;
}

void set_number(lua_State* lua, const char* name, int number) {
  lua_pushinteger(lua, number);
  lua_setfield(lua, -2, name);
}

// This and the next function set fields of the table on top.
void add_versions_and_levels(lua_State* lua) {
  set_number(lua, "LOG_DEBUG", 0);
  set_number(lua, "LOG_VERBOSE", 1);
  set_number(lua, "LOG_NOTICE", 2);
  set_number(lua, "LOG_WARNING", 3);
  set_number(lua, "REDIS_VERSION_NUM", version_number(redis_version()).value_or(0));
  set_text(lua, "REDIS_VERSION", redis_version());
}

void add_redis_functions(lua_State* lua) {
  const luaL_Reg functions[] = {
      {"sha1hex", sha1hex},   {"error_reply", error_reply},      {"status_reply", status_reply},
      {"set_repl", set_repl}, {"replicate_commands", say<true>}, {"breakpoint", say<false>},
      {"debug", say<false>}};
  set_functions(lua, functions);
  add_versions_and_levels(lua);
  set_number(lua, "REPL_NONE", 0);
  set_number(lua, "REPL_AOF", 1);
  set_number(lua, "REPL_SLAVE", 2);
  set_number(lua, "REPL_REPLICA", 2);
  set_number(lua, "REPL_ALL", kReplicate);
}

}  // namespace

// ---- commands

int Interpreter::call(lua_State* lua) { return of(lua).generic_call(lua, true); }
int Interpreter::pcall(lua_State* lua) { return of(lua).generic_call(lua, false); }

int Interpreter::generic_call(lua_State* lua, bool raises) {
  constexpr int kFew = 16;
  const int count = lua_gettop(lua);
  const char* wrong = nullptr;
  if (count == 0)
    wrong = "ERR Please specify at least one argument for this call";
  else if (count > kArgsMax || !arguments_to_texts(lua, count))
    wrong = "ERR Command arguments must be strings or integers";
  else if (host_ == nullptr || calling_)
    wrong = "ERR redis.call can only be used by a running script";
  if (wrong != nullptr) {
    push_error(lua, wrong);
    return raises ? lua_error(lua) : 1;
  }
  Bytes few[kFew];
  Bytes* const argv =
      count <= kFew
          ? few
          : static_cast<Bytes*>(lua_newuserdata(lua, static_cast<size_t>(count) * sizeof(Bytes)));
  for (int i = 0; i < count; i++) argv[i] = text_at(lua, i + 1);
  calling_ = true;
  const Bytes reply = host_->call({argv, static_cast<size_t>(count)}, resp_);
  calling_ = false;
  lua_settop(lua, 0);
  const bool failed = reply.starts_with('-');
  push_reply(lua, reply);
  if (!failed) return 1;
  lua_pushboolean(lua, 1);
  lua_setfield(lua, -2, kCountedField);
  return raises ? lua_error(lua) : 1;
}

int Interpreter::may_run(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count == 0) return raise_error(lua, "ERR Please specify at least one argument for this call");
  if (count > kArgsMax || !arguments_to_texts(lua, count))
    return raise_error(lua, "ERR Command arguments must be strings or integers");
  const auto size = static_cast<size_t>(count);
  auto* const argv = static_cast<Bytes*>(lua_newuserdata(lua, size * sizeof(Bytes)));
  for (int i = 0; i < count; i++) argv[i] = text_at(lua, i + 1);
  const int may = of(lua).host_ == nullptr ? -1 : of(lua).host_->may_run({argv, size});
  if (may < 0) return raise_error(lua, "ERR Invalid command passed to redis.acl_check_cmd()");
  lua_pushboolean(lua, may);
  return 1;
}

int Interpreter::set_resp(lua_State* lua) {
  if (lua_gettop(lua) != 1) return raise_error(lua, "ERR redis.setresp() requires one argument.");
  const double resp = lua_tonumber(lua, 1);
  if (resp != 2 && resp != 3) return raise_error(lua, "ERR RESP version must be 2 or 3.");
  of(lua).resp_ = static_cast<int>(resp);
  return 0;
}

int Interpreter::log(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count < 2) return raise_error(lua, "ERR redis.log() requires two arguments or more.");
  if (lua_isnumber(lua, 1) == 0)
    return raise_error(lua, "ERR First argument must be a number (log level).");
  const double level = lua_tonumber(lua, 1);
  if (!(level >= 0 && level <= 3)) return raise_error(lua, "ERR Invalid log level.");
  lua_pushliteral(lua, "");
  for (int i = 2; i <= count; i++) {
    if (lua_isstring(lua, i) == 0) continue;
    lua_pushstring(lua, i == 2 ? "" : " ");
    lua_pushvalue(lua, i);
    lua_concat(lua, 3);
  }
  const Bytes message = Bytes(lua_tostring(lua, -1)).substr(0, log::kFormattedBytesMax);
  log::at_level(static_cast<log::Level>(static_cast<int>(level)), "script", "{}", message);
  return 0;
}

// ---- others

// collectgarbage(). What it changes holds until the script ends.
int Interpreter::control_collector(lua_State* lua) {
  Interpreter& self = of(lua);
  self.look(lua);  // a loop of collections has few instructions
  const char* const option = luaL_optstring(lua, 1, "collect");
  if (strcmp(option, "stop") == 0 || strncmp(option, "set", 3) == 0) self.collector_changed_ = true;
  return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

// Says where an error happened: {err, source, line}.
int Interpreter::add_traceback(lua_State* lua) {
  lua_settop(lua, 1);
  if (!lua_istable(lua, 1)) {
    lua_pushliteral(lua, "ERR ");
    lua_pushvalue(lua, lua_upvalueindex(1));  // tostring()
    lua_pushvalue(lua, 1);
    lua_call(lua, 1, 1);
    lua_concat(lua, 2);
    lua_createtable(lua, 0, 3);
    lua_insert(lua, -2);
    lua_setfield(lua, -2, "err");
    lua_replace(lua, 1);
  }
  lua_Debug at;
  bool known = lua_getstack(lua, 1, &at) != 0 && lua_getinfo(lua, "Sl", &at) != 0;
  if (known && strcmp(at.what, "C") == 0)
    known = lua_getstack(lua, 2, &at) != 0 && lua_getinfo(lua, "Sl", &at) != 0;
  if (known) {
    lua_pushstring(lua, at.source);
    lua_setfield(lua, 1, "source");
    lua_pushinteger(lua, at.currentline);
    lua_setfield(lua, 1, "line");
  }
  return 1;
}

void Interpreter::add_redis(lua_State* lua) {  // the globals on top
  const luaL_Reg functions[] = {{"call", call},
                                {"pcall", pcall},
                                {"log", log},
                                {"setresp", set_resp},
                                {"acl_check_cmd", may_run}};
  lua_newtable(lua);
  set_functions(lua, functions);
  add_redis_functions(lua);
  protect_table(lua);
  lua_pushvalue(lua, -1);
  lua_setfield(lua, -3, "server");  // Valkey's name for it
  lua_setfield(lua, -2, "redis");
  lua_getglobal(lua, "collectgarbage");  // Lua's own
  lua_pushcclosure(lua, control_collector, 1);
  lua_setfield(lua, -2, "collectgarbage");
  lua_getfield(lua, -1, "tostring");
  lua_pushcclosure(lua, add_traceback, 1);
  lua_setfield(lua, -2, "__redis__err__handler");
}

// What a library sees as `redis` while it is loaded.
void Interpreter::push_loading_redis(lua_State* lua) {
  const luaL_Reg functions[] = {{"register_function", register_function}, {"log", log}};
  lua_newtable(lua);
  set_functions(lua, functions);
  add_versions_and_levels(lua);
}

}  // namespace cobnut

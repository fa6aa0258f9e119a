// Values between Lua and the protocol, by the rules of Redis's EVAL.
#pragma once

#include "base/bytes.h"
#include "resp/reply.h"
#include "script/lua.h"

namespace cobnut {

// A field of error tables that came from a command, which has counted the error already.
constexpr const char* kCountedField = "ignore_error_stats_update";

// Pushes a reply as redis.call returns it. `reply`: one of ours, whole.
// REQUIRES: the stack of the calling C function is empty.
void push_reply(lua_State* lua, Bytes reply);
// Pushes {err = "CODE text"}.
void push_error(lua_State* lua, Bytes text);
inline int raise_error(lua_State* lua, Bytes text) {
  push_error(lua, text);
  return lua_error(lua);
}

// Pops the value on top and writes it as a reply. `script_resp`: what redis.setresp() chose, which
// decides how booleans look.
void reply_with_top(lua_State* lua, int script_resp, Reply& reply);

}  // namespace cobnut

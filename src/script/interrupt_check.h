// Library functions with long loops count their steps here. Lua's own hook only runs between
// instructions of a script, so such a function could not be killed, and its loop would serve
// nobody meanwhile.
#pragma once

#include <cstddef>

#include "script/lua.h"

namespace cobnut {

// Whether the hook has begun to stop the script. Only then does it ask to be called at each line.
inline bool is_being_stopped(lua_State* lua) { return (lua_gethookmask(lua) & LUA_MASKLINE) != 0; }

class InterruptCheck {
 public:
  explicit InterruptCheck(lua_State* lua) : lua_(lua) {}

  // Every kSteps steps this calls the hook, which raises an error if the script was killed.
  void count_steps(size_t steps = 1) {
    steps_ += steps;
    if (steps_ >= kSteps) look();
  }

 private:
  static constexpr size_t kSteps = 100'000;  // a step takes some nanoseconds

  void look() {
    steps_ = 0;
    if (const lua_Hook hook = lua_gethook(lua_); hook != nullptr) hook(lua_, nullptr);
  }

  lua_State* lua_;
  size_t steps_ = 0;
};

}  // namespace cobnut

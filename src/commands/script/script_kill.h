// SCRIPT KILL and FUNCTION KILL.
#pragma once

#include "command_api/command.h"
#include "script/script_running.h"

namespace cobnut {

// Redis reads the command only when the script has ended or has become slow. So the reply waits for
// one of the two here, and a healthy script is never killed.
void kill_slow_scripts(Context& cx, Args args, RunningScript::Kind kind);

}  // namespace cobnut

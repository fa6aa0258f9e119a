// The master's side of server_state/node_login.h. It runs on the client's loop.
#pragma once

#include "command_api/arguments.h"

namespace cobnut {

// Answers a form of AUTH that has more than three words.
void authenticate_node(Context& cx, Args args);

}  // namespace cobnut

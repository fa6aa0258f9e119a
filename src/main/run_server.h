// The composition root. It builds everything in order, runs until a signal or SHUTDOWN, and takes
// it down in reverse order.
#pragma once

#include <functional>

#include "acl/user_list.h"
#include "command_api/table.h"
#include "config/flags.h"

namespace cobnut {

struct Server;

// Returns the process's exit status; errors go to stderr. `commands`: what clients may call.
// `extend` gets the server before any loop runs, so a test can add a kind of side data.
int run_server(const CommandLine& line, const CommandTable& commands, acl::UserList users,
               const std::function<void(Server&)>& extend = {});

}  // namespace cobnut

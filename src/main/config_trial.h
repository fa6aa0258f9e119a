// Keeps a server that was started with production's configuration file from changing production.
// Main thread.
#pragma once

#include <functional>

#include "config/flags.h"

namespace cobnut {

// --try-config FILE. It calls `run` with the file's options, except those that would share a file,
// a port or a role with the server that owns it. The trial's directory is removed afterwards.
// Returns the exit status.
int try_config(const CommandLine& line, const std::function<int(const CommandLine&)>& run);

// If the file describes another server that runs on this machine, the command line forgets the
// file. So CONFIG REWRITE, which Sentinel sends unasked, cannot write this server's flags into it.
void disown_file_of_other_server(CommandLine& line);

}  // namespace cobnut

// The source's options, users and version, and a configuration file with them. Main thread.
#pragma once

#include "cli/check/report.h"
#include "cli/check/source.h"
#include "command_api/table.h"

namespace cobnut::cli::check {

// Writes the section "Options". Its lines are the file, except in the report for a screen. It fails
// only if a connection is lost.
Status check_options(Source& source, const CheckFlags& flags, const CommandTable& commands,
                     Report& report);

}  // namespace cobnut::cli::check

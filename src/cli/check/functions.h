// The source's libraries of functions, which the check loads into an interpreter of its own. That
// runs their top level in the sandbox of scripts, and calls no function. Main thread.
#pragma once

#include "cli/check/report.h"
#include "cli/check/source.h"
#include "command_api/table.h"

namespace cobnut::cli::check {

// Adds to the section "Commands". It fails only if a connection is lost.
Status check_functions(Source& source, const CommandTable& commands, Report& report);

}  // namespace cobnut::cli::check

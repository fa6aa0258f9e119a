// The commands and modules that the source's clients use, compared with Cobnut's. Main thread.
#pragma once

#include "cli/check/report.h"
#include "cli/check/source.h"
#include "command_api/table.h"

namespace cobnut::cli::check {

// Writes the section "Commands". It fails only if a connection is lost.
Status check_usage(Source& source, const CommandTable& commands, Report& report);

}  // namespace cobnut::cli::check

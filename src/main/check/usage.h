// The commands and modules that the source's clients use, compared with Cobnut's. Main thread.
#pragma once

#include "command_api/table.h"
#include "main/check/report.h"
#include "main/check/source.h"

namespace cobnut::check {

// Writes the section "Commands". It fails only if a connection is lost.
Status check_usage(Source& source, const CommandTable& commands, Report& report);

}  // namespace cobnut::check

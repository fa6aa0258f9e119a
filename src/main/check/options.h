// The source's options, users and version, and a configuration file with them. Main thread.
#pragma once

#include "command_api/table.h"
#include "main/check/report.h"
#include "main/check/source.h"

namespace cobnut::check {

// Writes the section "Options". Its lines are the file, except in the report for a screen. It fails
// only if a connection is lost.
Status check_options(Source& source, const CheckFlags& flags, const CommandTable& commands,
                     Report& report);

}  // namespace cobnut::check

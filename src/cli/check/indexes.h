// The search indexes, and the commands that create them here. Main thread.
#pragma once

#include "cli/check/report.h"
#include "cli/check/source.h"

namespace cobnut::cli::check {

// Writes the section "Indexes". It fails only if a connection is lost or the file cannot be read.
Status check_indexes(Source& source, Report& report);

}  // namespace cobnut::cli::check

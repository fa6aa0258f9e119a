// The search indexes, and the commands that create them here. Main thread.
#pragma once

#include "main/check/report.h"
#include "main/check/source.h"

namespace cobnut::check {

// Writes the section "Indexes". It fails only if a connection is lost or the file cannot be read.
Status check_indexes(Source& source, Report& report);

}  // namespace cobnut::check

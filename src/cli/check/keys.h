// The types of the keys, and their memory there and here. Main thread.
#pragma once

#include "cli/check/report.h"
#include "cli/check/source.h"

namespace cobnut::cli::check {

// Writes the section "Keys". It fails only if a server is lost or the file cannot be read.
Status check_keys(Source& source, const CheckFlags& flags, Report& report);

}  // namespace cobnut::cli::check

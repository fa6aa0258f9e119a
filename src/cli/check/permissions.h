// The ACL rule that lets a user run the whole check. Main thread.
#pragma once

#include "cli/check/report.h"
#include "cli/check/source.h"

namespace cobnut::cli::check {

// Writes the section "Permissions", if a server has answered NOPERM so far.
Status advise_permissions(Source& source, Report& report);

}  // namespace cobnut::cli::check

// The ACL rule that lets a user run the whole check. Main thread.
#pragma once

#include "main/check/report.h"
#include "main/check/source.h"

namespace cobnut::check {

// Writes the section "Permissions", if a server has answered NOPERM so far.
Status advise_permissions(Source& source, Report& report);

}  // namespace cobnut::check

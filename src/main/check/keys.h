// The types of the keys, and their memory there and here. Main thread.
#pragma once

#include "main/check/report.h"
#include "main/check/source.h"

namespace cobnut::check {

// Writes the section "Keys". It fails only if a server is lost or the file cannot be read.
Status check_keys(Source& source, const CheckFlags& flags, Report& report);

}  // namespace cobnut::check

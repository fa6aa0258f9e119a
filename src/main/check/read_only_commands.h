// The only commands that the check sends, besides AUTH. None changes data or settings. Pure.
#pragma once

#include <string>

#include "main/into/link.h"

namespace cobnut::check {

bool is_read_only(const into::Words& request);

}  // namespace cobnut::check

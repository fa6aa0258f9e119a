// What `cobnut-store --report` adds for a mirror, beside the lines of store_protocol.h.
#pragma once

#include "base/bytes.h"

namespace cobnut::report_tag {

// ROWS BYTES, both estimated. The bytes are those of the rows' keys and values as loads give them,
// with one more for the length of each.
constexpr Bytes kTableSize = "size: ";
// METHOD REASON, as the request METHOD answers them.
constexpr Bytes kMirrorMethod = "method: ";
// The estimated milliseconds that the database needs for one pass over the table.
constexpr Bytes kMirrorPass = "pass: ";

}  // namespace cobnut::report_tag

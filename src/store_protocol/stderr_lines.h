// With --many-maps, cobnut-store writes a line about one map to stderr as NAME, a tab, and a text
// without tabs. The server logs it as a warning, unless this tag stands before the text.
#pragma once

#include "base/bytes.h"

namespace cobnut {

constexpr Bytes kNoticeTag = "notice\t";

}  // namespace cobnut

// The Unicode versions of \d, \s and \w (UTS 18, annex C), which Redis uses. RE2's own classes
// match only ASCII.
//
// The full \w compiles to over a thousand instructions, and \w{1,255} would multiply that. So
// Unicode is divided into ranges called zones, and a class is expanded only for the zones that the
// texts use. Any thread may call these functions.
#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.h"

namespace cobnut::json {

constexpr Bytes kPerlClassLetters = "dDsSwW";

using UnicodeZones = uint32_t;  // bit mask with one bit per zone
// Returns the zones that the text uses, always including the ASCII zone.
UnicodeZones zones_of(Bytes text);

// Returns the character ranges of the class with this letter, for use between [ and ] in a pattern.
std::string perl_class_ranges(char letter, UnicodeZones zones);

}  // namespace cobnut::json

// UTF-8 for terms. A byte that is not valid UTF-8 counts as one character, and has no case.
#pragma once

#include <string>

#include "base/bytes.h"

namespace cobnut::search {

// These lower one code point at a time, so ß stays ß. The size in bytes may change.
void append_lowered(std::string& out, Bytes text);
std::string lowered(Bytes text);

char32_t take_character(Bytes& text);  // REQUIRES: `text` is not empty
size_t count_characters(Bytes text);

}  // namespace cobnut::search

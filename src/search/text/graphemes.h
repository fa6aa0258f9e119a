// Where a text may be cut. A byte that is not valid UTF-8 counts as one character.
// Any thread, no state. Each call takes constant time.
#pragma once

#include <cstddef>

#include "base/bytes.h"

namespace cobnut::search {

// As take_character(), from the end. REQUIRES: `text` is not empty.
char32_t take_last_character(Bytes& text);

// False inside a UTF-8 sequence, before a combining mark, and inside a grapheme cluster, such as an
// emoji or a Hangul syllable. A run of flags counts as one cluster. REQUIRES: at <= text.size().
bool is_grapheme_boundary(Bytes text, size_t at);

}  // namespace cobnut::search

// UTF-8 for terms. A byte that is not valid UTF-8 counts as one character, and has no case.
#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "types/string/letter_case.h"

namespace cobnut::search {

enum class CharacterClass : uint8_t {
  kLetter,     // also digits, marks, symbols, and all of ASCII
  kSeparator,  // spaces and punctuation
  kCjk,        // Han and kana, which are written without spaces
};
CharacterClass class_of_character(char32_t code);

char32_t take_character(Bytes& text);  // REQUIRES: `text` is not empty
size_t count_characters(Bytes text);

// As take_character(), from the end. REQUIRES: `text` is not empty.
char32_t take_last_character(Bytes& text);

// Whether a text may be cut here. It takes constant time.
// False inside a UTF-8 sequence, before a combining mark, and inside a grapheme cluster, such as an
// emoji or a Hangul syllable. A run of flags counts as one cluster. REQUIRES: at <= text.size().
bool is_grapheme_boundary(Bytes text, size_t at);

}  // namespace cobnut::search

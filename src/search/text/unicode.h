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

}  // namespace cobnut::search
